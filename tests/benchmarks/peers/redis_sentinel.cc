#include "tests/benchmarks/peers/redis_sentinel.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/support/process/child.h"
#include "tests/support/process/free_port.h"

namespace vigil::bench {
namespace {

constexpr size_t kServers = 3;

// Runs the commands on a new connection, and returns the last word or number of the last reply;
// empty after an error, or after a time-out that adds little to a failover.
std::string Ask(int port, const std::vector<const char*>& commands) {
  constexpr timeval kTimeout{0, 50'000};
  const std::unique_ptr<redisContext, decltype(&redisFree)> context(
      redisConnectWithTimeout("127.0.0.1", port, kTimeout), redisFree);
  if (context == nullptr || context->err != 0) return {};
  redisSetTimeout(context.get(), kTimeout);
  std::string text;
  for (const char* command : commands) {
    const std::unique_ptr<void, decltype(&freeReplyObject)> owned(
        redisCommand(context.get(), command), freeReplyObject);
    const auto* reply = static_cast<const redisReply*>(owned.get());
    if (reply == nullptr || reply->type == REDIS_REPLY_ERROR) return {};
    if (reply->elements > 0) reply = reply->element[reply->elements - 1];
    text = reply->str != nullptr ? reply->str : absl::StrCat(reply->integer);
  }
  return text;
}

// As Ack::kQuorum does, it waits for one replica.
bool Write(int port) { return std::atoi(Ask(port, {"SET k v", "WAIT 1 40"}).c_str()) > 0; }

absl::Status Await(const char* what, absl::FunctionRef<bool()> done) {
  const absl::Time deadline = absl::Now() + absl::Seconds(60);
  while (!done()) {
    if (absl::Now() > deadline)
      return absl::DeadlineExceededError(absl::StrCat("Redis: no ", what));
    absl::SleepFor(absl::Milliseconds(5));
  }
  return absl::OkStatus();
}

class RedisGroup {
 public:
  // The first ports are those of the servers, the master's first.
  RedisGroup(std::string dir, std::vector<int> ports)
      : dir_(std::move(dir)), ports_(std::move(ports)) {}

  absl::Status Start(absl::Duration down_after) {
    for (size_t i = 0; i < kServers; ++i) {
      std::string lines = "save \"\"\nrepl-diskless-sync-delay 0\n";
      if (i > 0) absl::StrAppend(&lines, "replicaof 127.0.0.1 ", ports_[0], "\n");
      if (absl::Status s = Spawn(lines, {}); !s.ok()) return s;
    }
    // A Sentinel asks for the replicas at its start, and then only every 10 s.
    if (absl::Status s = Await("replicas",
                               [&] {
                                 return Ask(ports_[0], {"SET k v", "WAIT 2 40"}) == "2";
                               });
        !s.ok())
      return s;
    const std::string lines = absl::StrCat(
        "sentinel monitor g 127.0.0.1 ", ports_[0], " 2\nsentinel down-after-milliseconds g ",
        absl::ToInt64Milliseconds(down_after), "\nsentinel failover-timeout g 10000\n");
    for (size_t i = 0; i < kServers; ++i) {
      if (absl::Status s = Spawn(lines, {"--sentinel"}); !s.ok()) return s;
    }
    return Await("Sentinels", [&] {
      return std::all_of(ports_.begin() + kServers, ports_.end(), [](int port) {
        return absl::StrContains(Ask(port, {"INFO sentinel"}), "slaves=2,sentinels=3");
      });
    });
  }

  process::Child& first_master() { return *processes_[0]; }
  // Asks each Sentinel in turn.
  int MasterPort() {
    const int sentinel = ports_[kServers + asked_++ % kServers];
    return std::atoi(Ask(sentinel, {"SENTINEL get-master-addr-by-name g"}).c_str());
  }

 private:
  absl::Status Spawn(const std::string& lines, std::vector<std::string> arguments) {
    const int port = ports_[processes_.size()];
    const std::string base = absl::StrCat(dir_, "/", port);
    std::ofstream(base + ".conf") << "bind 127.0.0.1\nport " << port << "\ndir " << dir_
                                  << "\ndbfilename " << port << ".rdb\nlogfile " << base << ".log\n"
                                  << lines;
    arguments.insert(arguments.begin(), base + ".conf");
    auto child = process::Child::Spawn("redis-server", arguments, base + ".log");
    if (!child.ok()) return child.status();
    process::Child& server = *processes_.emplace_back(*std::move(child));
    bool runs = true;
    const absl::Status listens = Await("server", [&] {
      runs = server.Read();
      return !runs || Ask(port, {"PING"}) == "PONG";
    });
    return runs ? listens : absl::UnavailableError("redis-server does not run (apt: redis-server)");
  }

  const std::string dir_;
  const std::vector<int> ports_;
  std::vector<std::unique_ptr<process::Child>> processes_;
  size_t asked_ = 0;
};

}  // namespace

absl::StatusOr<absl::Duration> RedisFailoverPause(const std::string& dir, Stop stop,
                                                  absl::Duration down_after) {
  const auto ports = process::FreePorts(2 * kServers);
  if (!ports.ok()) return ports.status();
  RedisGroup group(dir, *ports);
  if (absl::Status s = group.Start(down_after); !s.ok()) return s;
  const auto writes = [&] { return Write(group.MasterPort()); };
  if (absl::Status s = Await("write", writes); !s.ok()) return s;
  const absl::Time last = absl::Now();
  if (stop == Stop::kKill) {
    group.first_master().Kill();
  } else {
    group.first_master().Pause();
  }
  const auto writes_elsewhere = [&] {
    const int port = group.MasterPort();
    return port != ports->front() && Write(port);
  };
  if (absl::Status s = Await("failover", writes_elsewhere); !s.ok()) return s;
  return absl::Now() - last;
}

}  // namespace vigil::bench
