// What an operator must do in the states that a group does not leave by itself. docs/recovery.md
// has the same list, as the table "States that need an operator".
#ifndef VIGIL_INTERNAL_DASHBOARD_REMEDIES_H_
#define VIGIL_INTERNAL_DASHBOARD_REMEDIES_H_

#include <string>
#include <vector>

#include "vigil/internal/dashboard/survey.h"

namespace vigil::dashboard {

// Returns a paragraph for each such state of the group or of a node, with the command to run.
// A state may yet pass: an election may be under way, for example. Returns none only if every node
// that answers can have its writes committed. A member that is down needs no remedy while the
// others are a quorum.
std::vector<std::string> Remedies(const Survey& survey);

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_REMEDIES_H_
