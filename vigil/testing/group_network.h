// GroupNetwork: the in-process network that replaces gRPC for the nodes and clients of a
// testing::Group.
//
// Thread-safety: thread-safe. Lifetime: it must outlive what it returns.
#ifndef VIGIL_TESTING_GROUP_NETWORK_H_
#define VIGIL_TESTING_GROUP_NETWORK_H_

#include <memory>
#include <set>
#include <string>

#include "vigil/internal/client/client_network.h"
#include "vigil/internal/node/node_network.h"
#include "vigil/testing/in_process_transport.h"
#include "vigil/testing/switchboard.h"

namespace vigil {

class GroupNetwork {
 public:
  std::unique_ptr<NodeNetwork> ForNode(const std::string& address, const Clock& clock);
  ClientNetwork ForClient(const std::string& address);
  struct Faults {
    bool cut = false;     // If true, existing connections break and new connections fail.
    bool paused = false;  // True if either end is paused, so that opening a stream would hang.
    absl::Duration delay = {};
  };
  void SetFaults(const std::string& a, const std::string& b, const Faults& faults);

 private:
  class NodeEnd;

  std::set<std::string> addresses_;  // The arguments of ForNode().
  replication::InProcessNetwork streams_;
  Switchboard writes_;  // Separate from `questions_`, so that a slow procedure cannot delay pings.
  Switchboard questions_;
};

}  // namespace vigil

#endif  // VIGIL_TESTING_GROUP_NETWORK_H_
