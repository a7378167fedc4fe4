// What must hold although a group may split.
#ifndef VIGIL_TESTS_MODEL_BRANCHES_INVARIANTS_H_
#define VIGIL_TESTS_MODEL_BRANCHES_INVARIANTS_H_

#include <cstdint>
#include <string_view>

#include "tests/model/branches/cases.h"
#include "tests/model/branches/state.h"

namespace vigil::model::branches {

// Gives `node` the log that ends with `last`. Sets State::violation if it must not drop what it
// drops for that.
void MoveLog(State& state, int node, uint8_t last);
// Notes the writes that may be lost because `chosen` is promoted without a fence quorum.
void Excuse(const Scope& scope, State& state, int chosen);

Violation Check(const Model& model, const State& state);

std::string_view ToString(Violation violation);

}  // namespace vigil::model::branches

#endif  // VIGIL_TESTS_MODEL_BRANCHES_INVARIANTS_H_
