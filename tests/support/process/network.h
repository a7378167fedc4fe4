// Network: the addresses of a group's nodes, and the faults between them.
//
// This class is the loopback device, which has no faults. MakeNamespaces() returns one in which
// every fault is possible.
//
// Thread-safety: none; one thread.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_NETWORK_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_NETWORK_H_

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_join.h"

namespace vigil::process {

class Network {
 public:
  // The "host:port" of each node.
  explicit Network(std::vector<std::string> addresses) : addresses_(std::move(addresses)) {}
  virtual ~Network() = default;

  int size() const { return static_cast<int>(addresses_.size()); }
  // As in NodeConfig.
  std::string addresses() const { return absl::StrJoin(addresses_, ","); }
  virtual bool has_faults() const { return false; }

  // Calls `start` in the node's network, which processes started by it inherit.
  virtual absl::Status RunIn(int /*node*/, absl::FunctionRef<absl::Status()> start) {
    return start();
  }

  // The following require has_faults().

  // Drops packets in one direction. Connections stay open and stall.
  virtual absl::Status Cut(int /*from*/, int /*to*/) { return NoFaults(); }
  // Drops each packet to the node with this probability.
  virtual absl::Status Lose(int /*node*/, int /*percent*/) { return NoFaults(); }
  // Answers every packet to the node's port with a TCP reset.
  virtual absl::Status Reset(int /*node*/) { return NoFaults(); }
  // Limits the rate at which the node sends.
  virtual absl::Status Slow(int /*node*/, int /*kilobits_per_second*/) { return NoFaults(); }
  // Takes the node's link down.
  virtual absl::Status Unplug(int /*node*/) { return NoFaults(); }

  // Ends all faults.
  virtual absl::Status Heal() { return absl::OkStatus(); }

 private:
  static absl::Status NoFaults() {
    return absl::UnimplementedError("the loopback device has no faults");
  }

  const std::vector<std::string> addresses_;
};

// On free ports of 127.0.0.1.
absl::StatusOr<std::unique_ptr<Network>> MakeLoopback(int nodes);

// A network namespace for each node, connected by a bridge:
//
//     a: eth0 10.77.0.1 ──┐
//     b: eth0 10.77.0.2 ──┼── bridge, in the sandbox of this process
//     c: eth0 10.77.0.3 ──┘
//
// Faults are nftables rules in the node's namespace, and tbf on its eth0. The output of the tools
// goes to `folder`. An error tells what this machine does not support. REQUIRES: this process is in
// a sandbox (sandbox.h).
absl::StatusOr<std::unique_ptr<Network>> MakeNamespaces(int nodes, const std::string& folder);

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_NETWORK_H_
