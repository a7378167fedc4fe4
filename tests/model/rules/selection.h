// Which members a leader may promote, given the members' answers. This is the same pure decision as
// in sentinel/failover/replica_selection.h, plus changes of members.
#ifndef VIGIL_TESTS_MODEL_RULES_SELECTION_H_
#define VIGIL_TESTS_MODEL_RULES_SELECTION_H_

#include <array>

#include "tests/model/model.h"

namespace vigil::model {

struct Answer {
  bool given = false;
  bool formed = false;
  bool exact = false;
  Position position;
  bool wiped = false;  // given under the identity after a wipe
};
using Answers = std::array<Answer, kMembers>;

struct Selection {
  Members eligible = 0;        // any of them may be promoted
  bool all_members = false;    // by the all-members rule, or an unclean election
  uint8_t new_identities = 0;  // to be recorded
  Configuration configuration;
};

Selection Select(const Model& model, const State& state, const Answers& answers);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_RULES_SELECTION_H_
