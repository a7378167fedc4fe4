// The threads of a node's process that push and work off the jobs of one Queue for all processes,
// until they are stopped. Each push and each Done is in a transaction with a counter. They report
// as wrong a counter that differs from the number of jobs, and a job that is done twice.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_QUEUE_USERS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_QUEUE_USERS_H_

#include <stop_token>

#include "vigil/node.h"

namespace vigil::chaos {

void PushJobs(const std::stop_token& stop, Node* node);
void WorkOffJobs(const std::stop_token& stop, Node* node);

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_QUEUE_USERS_H_
