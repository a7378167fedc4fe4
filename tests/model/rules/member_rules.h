// The changes inside one member that several rules share.
#ifndef VIGIL_TESTS_MODEL_RULES_MEMBER_RULES_H_
#define VIGIL_TESTS_MODEL_RULES_MEMBER_RULES_H_

#include "tests/model/model.h"

namespace vigil::model {

// The member that is master of `epoch` now; -1: none is.
int MasterOf(const State& state, Epoch epoch);

// A kill or a power cut may still happen.
bool MayCrash(const State& state);

// "Any message of a higher epoch first raises and persists the promise";
// "a master that hears of a higher epoch steps down at once".
void RaisePromise(State& state, int member, Epoch epoch);
void StepDown(State& state, int member);

// Appends a record to the log of `master`, and to the stream of its epoch.
void Append(const Model& model, State& state, int master, Kind kind, uint8_t target = 0);

// Advances the commit position of the master as far as the rules allow.
void Commit(const Model& model, State& state, int master);

// Makes `member` master of `epoch`. Invariant 3 covers every write ever acknowledged, "except after
// the all-members rule, which lists what may be missing; never for kQuorumDurable." So
// `all_members` excuses the writes that it lost, unless wiped members have hidden from it a member
// that still has them.
void BecomeMaster(const Model& model, State& state, int member, Epoch epoch, bool all_members);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_RULES_MEMBER_RULES_H_
