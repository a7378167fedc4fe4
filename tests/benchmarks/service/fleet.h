// Fleet: the replicas of a service, each in a process of its own, and their Redis if they use one.
// Redis has a master and two replicas, and stores nothing on disk. All share this machine's cores.
//
// Thread-safety: none. Use it from one thread, which must outlive the object.
// Lifetime: the destructor kills all processes. Errors: end the measurement (must.h).
#ifndef VIGIL_TESTS_BENCHMARKS_SERVICE_FLEET_H_
#define VIGIL_TESTS_BENCHMARKS_SERVICE_FLEET_H_

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/benchmarks/peers/redis_group.h"
#include "tests/benchmarks/service/messages.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench::service {

class Fleet {
 public:
  // Returns when all replicas are in their group. Files go to a directory in `parent`.
  Fleet(Kind kind, int replicas, const std::string& parent);

  int size() const { return static_cast<int>(replicas_.size()); }
  // Returns all processes, including Redis' servers.
  std::vector<pid_t> pids() const;

  // Lets every replica serve `each`. Only the first replica makes its changes.
  Served ServeOnAll(Serve each);
  // Starts one more replica, which serves from its first moment, and then leaves.
  Served ServeOnNewReplica(const Serve& serve);
  // Sends SIGKILL to Redis' master, or to the replica that is Vigil's master.
  void KillMaster();

 private:
  std::unique_ptr<process::Child> Spawn(int number);

  const TempDir dir_;
  ReplicaOptions options_;
  std::vector<std::string> addresses_;  // The last one is for ServeOnNewReplica.
  std::optional<RedisGroup> redis_;
  std::vector<std::unique_ptr<process::Child>> replicas_;
};

}  // namespace vigil::bench::service

#endif  // VIGIL_TESTS_BENCHMARKS_SERVICE_FLEET_H_
