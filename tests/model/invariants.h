// Checks invariants 2 and 3 of protocol.md and progress, and names all violations.
// The rules themselves notice what concerns only one step (two masters, a stale read), and record
// it in State::violation.
#ifndef VIGIL_TESTS_MODEL_INVARIANTS_H_
#define VIGIL_TESTS_MODEL_INVARIANTS_H_

#include <string_view>

#include "tests/model/model.h"

namespace vigil::model {

Violation Check(const Model& model, const State& state);

// Whether the group can still go on, if no further fault happens. This is not a temporal proof. It
// asks whether a new leader that reaches every member that is not wiped can promote a master which
// can commit a record, or whether a present master can commit one without a leader.
bool CanGoOn(const Model& model, const State& state);

// "two masters in one epoch"
std::string_view ToString(Violation violation);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_INVARIANTS_H_
