// Network: the connections between the nodes, and their faults.
//
// There are two implementations: Namespaces, where each node has a network of
// its own and every fault is possible, and the loopback device, which has no
// faults. Clients are not affected: they live in the nodes' processes.
//
// Thread-safety: none; one thread.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_NETWORK_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_NETWORK_H_

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vigil::chaos {

class Network {
 public:
  virtual ~Network() = default;

  virtual std::string name() const = 0;
  virtual bool has_faults() const = 0;
  // The "host:port" of a node.
  virtual std::string AddressOf(int node) const = 0;
  // Calls `start` in the node's network, which processes started by it inherit.
  virtual absl::Status In(int node,
                          absl::FunctionRef<absl::Status()> start) = 0;

  // The following require has_faults(). Drops packets from `from` to `to`.
  // Connections stay open and stall.
  virtual absl::Status Cut(int from, int to) = 0;
  // Drops each packet to `node` with this probability.
  virtual absl::Status Lose(int node, int percent) = 0;
  // Answers every packet to the node's port with a TCP reset.
  virtual absl::Status Reset(int node) = 0;
  // Limits the rate at which the node sends.
  virtual absl::Status Slow(int node, int kilobits_per_second) = 0;
  // Unplugs the node's cable.
  virtual absl::Status Unplug(int node) = 0;
  // Ends all faults.
  virtual absl::Status Heal() = 0;
};

// Creates a network on this machine's loopback device.
absl::StatusOr<std::unique_ptr<Network>> MakeLoopback(int nodes);

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_NETWORK_H_
