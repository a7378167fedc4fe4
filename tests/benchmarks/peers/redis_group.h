// RedisGroup: a master with two replicas and append-only files, and a connection over TCP for each
// user.
//
// Thread-safety: each user may have a thread of its own.
#ifndef VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_GROUP_H_
#define VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_GROUP_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/benchmarks/harness/delaying_proxy.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/peers/redis.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {

class RedisGroup {
 public:
  // With a `round_trip`, users and replicas reach the master through a proxy that delays all bytes.
  // `configuration` has more arguments for each server.
  RedisGroup(const std::string& parent, int users, absl::Duration round_trip = {},
             const std::vector<std::string>& configuration = {}) {
    const std::vector<int> ports = Must(process::FreePorts(2));
    if (round_trip > absl::ZeroDuration()) proxy_.emplace(ports[1], ports[0], round_trip);
    port_ = ports[proxy_ ? 1 : 0];
    for (int i = 0; i < 3; ++i) {
      const std::string dir = dirs_.emplace_back(std::make_unique<TempDir>(parent))->path();
      std::vector<std::string> words = {
          "--dir", dir, "--appendonly", "yes", "--repl-diskless-sync-delay", "0"};
      words.insert(words.end(),
                   {i == 0 ? "--port" : "--replicaof",
                    i == 0 ? absl::StrCat(ports[0]) : absl::StrCat("127.0.0.1 ", port_)});
      words.insert(words.end(), configuration.begin(), configuration.end());
      servers_.push_back(Must(Redis::Start(dir, words)));
      if (i > 0) servers_.back()->AwaitLink();
    }
    for (int user = 0; user < users; ++user) users_.push_back(Redis::Connect(port_));
  }

  int port() const { return port_; }
  Redis& connection(int user) { return *users_[user]; }
  // A connection to the master that is never delayed.
  Redis& master() { return *servers_[0]; }
  std::vector<pid_t> pids() const {
    return {servers_[0]->pid(), servers_[1]->pid(), servers_[2]->pid()};
  }

  std::string Load(const std::string& script) {
    return servers_[0]->Command({"SCRIPT", "LOAD", script});
  }
  // The script and its WAITAOF share a round trip.
  void Run(int user, const std::string& script, const std::string& arguments) {
    users_[user]->RunLines(
        absl::StrCat("EVALSHA ", script, " 0 ", arguments, "\r\nWAITAOF 1 1 0\r\n"));
  }

 private:
  int port_ = 0;
  std::optional<DelayingProxy> proxy_;
  std::vector<std::unique_ptr<TempDir>> dirs_;
  std::vector<std::unique_ptr<Redis>> servers_;
  std::vector<std::unique_ptr<Redis>> users_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_PEERS_REDIS_GROUP_H_
