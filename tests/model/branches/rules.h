// What may happen next to a group that can split. Each step is atomic, and takes place among any
// set of nodes, which stands for a partition.
#ifndef VIGIL_TESTS_MODEL_BRANCHES_RULES_H_
#define VIGIL_TESTS_MODEL_BRANCHES_RULES_H_

#include <string_view>
#include <vector>

#include "tests/model/branches/cases.h"
#include "tests/model/branches/state.h"

namespace vigil::model::branches {

// As in "B" "is elected by" "BC".
struct Move {
  int node = 0;
  std::string_view does;
  Nodes others = 0;
  State next;
};

State Initial(const Scope& scope);
std::vector<Move> MovesOf(const Model& model, const State& state);

}  // namespace vigil::model::branches

#endif  // VIGIL_TESTS_MODEL_BRANCHES_RULES_H_
