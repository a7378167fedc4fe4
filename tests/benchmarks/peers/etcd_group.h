// EtcdGroup: three members of etcd with their default durability, and one gRPC channel to the leader.
//
// Thread-safety: Get() and Put() are thread-safe. Errors: end the measurement (must.h).
#ifndef VIGIL_TESTS_BENCHMARKS_PEERS_ETCD_GROUP_H_
#define VIGIL_TESTS_BENCHMARKS_PEERS_ETCD_GROUP_H_

#include <grpcpp/channel.h>

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/benchmarks/harness/delaying_proxy.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {

class EtcdGroup {
 public:
  // Returns null if `.ci/setup peers` has not installed etcd. With a `round_trip`, the client and the
  // members reach each member through a proxy that delays all bytes.
  static std::unique_ptr<EtcdGroup> Start(const std::string& parent, absl::Duration round_trip);

  EtcdGroup(const std::string& parent, absl::Duration round_trip);

  void Get(const std::string& key) const;
  void Put(const std::string& key, const std::string& value) const;

 private:
  absl::Status Call(const char* method, const std::string& key, const std::string& value) const;

  const TempDir dir_;
  std::vector<std::unique_ptr<process::Child>> members_;
  std::list<DelayingProxy> proxies_;
  std::shared_ptr<grpc::Channel> channel_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_PEERS_ETCD_GROUP_H_
