// JobQueue: one process' use of collections. It numbers jobs, enters each into a collection of
// every type by one Update, and pops them from the list. It reports as wrong
//
//   - more skipped jobs than pops in doubt: those that failed, or missed their quorum;
//   - a job that is popped twice with a quorum;
//   - an acknowledged job whose number is used again;
//   - collections of any process, in this node's data, that disagree with each other.
//
// Thread-compatible. Lifetime: the node outlives it.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_JOB_QUEUE_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_JOB_QUEUE_H_

#include <cstdint>
#include <string>
#include <utility>

#include "vigil/vigil.h"

namespace vigil::chaos {

class JobQueue {
 public:
  static constexpr int kDatabase = 3;  // which Checker does not know

  // No other process has this `name`.
  JobQueue(Node& node, std::string name) : node_(node), name_(std::move(name)) {}

  void Step();

 private:
  void Push();
  void Pop();
  void CheckAnyQueue();

  Node& node_;
  const std::string name_;
  // The highest numbers.
  uint64_t pushed_ = 0;
  uint64_t popped_ = 0;
  uint64_t popped_with_quorum_ = 0;

  uint64_t skipped_ = 0;
  uint64_t pops_in_doubt_ = 0;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_JOB_QUEUE_H_
