// Search: visits every state of a group that can split, breadth first.
#ifndef VIGIL_TESTS_MODEL_BRANCHES_SEARCH_H_
#define VIGIL_TESTS_MODEL_BRANCHES_SEARCH_H_

#include <cstddef>
#include <string>

#include "tests/model/branches/cases.h"

namespace vigil::model::branches {

struct Result {
  Violation violation = Violation::kNone;
  bool exhausted = false;  // it has seen all states
  size_t states = 0;
  int depth = 0;      // steps to the violation, or to the farthest state
  std::string trace;  // each step, and the nodes after it
};

Result Search(const Model& model, size_t states_max);

// A line for each node: "B' at 11B:2 of AB', recovery 11B | promise 11B | master". An epoch is its
// number and its leader, and B' is B after its wipe.
std::string ToString(const State& state);

}  // namespace vigil::model::branches

#endif  // VIGIL_TESTS_MODEL_BRANCHES_SEARCH_H_
