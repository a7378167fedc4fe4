// Instructions for the operator, for the states from which a group does not recover by itself. The
// table "States that need an operator" in docs/recovery.md lists the same states.
#ifndef VIGIL_INTERNAL_DASHBOARD_REMEDIES_H_
#define VIGIL_INTERNAL_DASHBOARD_REMEDIES_H_

#include <string>
#include <vector>

#include "vigil/internal/dashboard/survey.h"

namespace vigil::dashboard {

// Returns one paragraph, with the command to run, for each state of the group or of a node that
// needs an operator. A reported state may turn out to be transient, for example during an election.
// The result is empty only if every responding node can have its writes committed. A member that is
// down needs no remedy while the other members form a quorum.
std::vector<std::string> Remedies(const Survey& survey);

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_REMEDIES_H_
