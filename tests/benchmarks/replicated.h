// Replicated: a group whose master is a node of this process, and whose replicas run in processes
// of their own, connected over TCP on the loopback device. All of them share the cores of this
// machine.
//
// Thread-safety: none. Use it from one thread, which must outlive the object.
// Lifetime: the destructor ends the whole group.
#ifndef VIGIL_TESTS_BENCHMARKS_REPLICATED_H_
#define VIGIL_TESTS_BENCHMARKS_REPLICATED_H_

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/benchmarks/harness/delaying_proxy.h"
#include "tests/benchmarks/member_process.h"
#include "tests/support/process/network.h"
#include "tests/support/temp_dir.h"
#include "vigil/vigil.h"

namespace vigil::bench {

// Options for a member at each address of `network`, with directories below `dir` unless that is
// empty. The first member is to become the first master.
std::vector<member::MemberOptions> GroupOptions(const process::Network& network,
                                                const std::string& dir);
// The same on free ports of the loopback device.
std::vector<member::MemberOptions> GroupOptions(int members, const std::string& dir);

class Replicated {
 public:
  using Change = std::function<void(member::MemberOptions&)>;

  // Returns when all replicas follow. Data and logs go to a directory in `parent`. With `on_disk`
  // every member has a data directory. `change` may change the options of each member. With a
  // `round_trip`, the members reach each other through proxies that delay all bytes.
  Replicated(int replicas, const std::string& parent, bool on_disk, const Change& change = {},
             absl::Duration round_trip = {});

  Node& master() { return *master_; }
  MemberProcess& replica(size_t i) { return *replicas_[i]; }
  size_t replicas() const { return replicas_.size(); }
  // Waits until every replica holds all of the master's log.
  void AwaitInSync();
  // Returns the processor time of this process and of the replicas.
  int64_t CpuNs() const;

 private:
  const TempDir dir_;
  std::list<DelayingProxy> proxies_;
  std::vector<std::unique_ptr<MemberProcess>> replicas_;
  std::unique_ptr<Node> master_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_REPLICATED_H_
