// The threads of a node's process that report to ReadChecker. Each runs until `stop` is requested.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_PLAIN_READERS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_PLAIN_READERS_H_

#include <stop_token>

#include "vigil/node.h"

namespace vigil::chaos {

// Raises the counter with the default Ack.
void RaiseCounter(const std::stop_token& stop, Node* node);
// Reads the counter without naming a Freshness.
void ReadCounter(const std::stop_token& stop, const Node* node);
// While the node is the newest master, reports which nodes are in sync.
void ReportNodesInSync(const std::stop_token& stop, const Node* node);

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_PLAIN_READERS_H_
