// The rules of protocol.md as transitions. Each function adds the steps that are possible from
// `state`. Any of them may happen next, later, or never.
#ifndef VIGIL_TESTS_MODEL_RULES_RULES_H_
#define VIGIL_TESTS_MODEL_RULES_RULES_H_

#include "tests/model/model.h"
#include "tests/model/step.h"

namespace vigil::model {

void AddFailoverMoves(const Model& model, const State& state, Moves& moves);
void AddStreamMoves(const Model& model, const State& state, Moves& moves);
void AddChangeMoves(const Model& model, const State& state, Moves& moves);
void AddReadMoves(const Model& model, const State& state, Moves& moves);
void AddFaultMoves(const Model& model, const State& state, Moves& moves);

inline void AddMoves(const Model& model, const State& state, Moves& moves) {
  AddFailoverMoves(model, state, moves);
  AddStreamMoves(model, state, moves);
  AddChangeMoves(model, state, moves);
  AddReadMoves(model, state, moves);
  AddFaultMoves(model, state, moves);
}

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_RULES_RULES_H_
