// ServerGroup: one server, or a master with two replicas, of redis-server or of vigil-server, which
// are started with the same files. They have an append-only file that is synced every second, and
// hold the keys that redis-benchmark uses.
//
// Thread-safety: none. Errors end this process.
#ifndef VIGIL_TESTS_BENCHMARKS_SERVER_GROUP_H_
#define VIGIL_TESTS_BENCHMARKS_SERVER_GROUP_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {

class ServerGroup {
 public:
  static constexpr int kConnections = 50;  // of redis-benchmark

  struct Options {
    std::string program;
    std::string dir;
    int replicas = 0;
    int keys = 0;
    std::string directives = {};  // more lines for redis.conf
  };
  struct Turns {
    std::vector<double> by_server;
    double errors = 0;
  };
  struct Throughput {
    double per_second = 0;
    double p99_ms = 0;
  };

  explicit ServerGroup(Options options);

  pid_t master_pid() const { return servers_[0]->pid(); }

  // What redis-benchmark measures of `command`: "get" or "set" of the keys, or a whole command, in
  // which __rand_int__ hardly ever repeats.
  Throughput Benchmark(const std::string& command, int requests, int pipeline,
                       int clients = kConnections);
  // How many SETs `clients` connections get answered in `time`, one at a time each. `by_wait`:
  // if there are replicas, each SET is sent with WAIT 1, which redis-benchmark cannot do.
  double AcknowledgedSets(int clients, bool by_wait, absl::Duration time);
  // One client on each server sends INCR of the same key, one at a time.
  Turns IncrementEverywhere(absl::Duration time);

 private:
  void Start(int index);
  void GiveVotes();
  void Load();
  void AwaitReplicas();

  const Options options_;
  const TempDir dir_;
  std::vector<int> ports_;  // the master's first
  std::vector<std::unique_ptr<process::Child>> servers_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_SERVER_GROUP_H_
