// The one rule for two groups of one deployment, however they came about. Pure.
//
// 1. Which groups are rivals. Those that share a lineage, or of which one knows the other's server
//    by name, or whose files name each other's address. A mere address may be a stranger's by now.
//    On a sentinel's word that is enough, as in Redis: then the master that it names goes on.
//
// 2. Which one goes on. The greater in this order:
//
//      it may hold a quorum's writes     of two, the older group
//      it is established (History)       of two, the one that sentinels name; else the younger,
//                                        to which the application has moved on
//      its log has writes                of two, the older group
//      its log has no write              likewise
//      an operator has detached it
//
// 3. The other one follows it. But if that could lose a quorum's write or a restored backup, or
//    would replace a log with writes by one without, it refuses all writes until an operator has
//    decided. A server that has data and no master follows another group only on the word of the
//    sentinels or of an operator (AwaitsDecision).
#ifndef VIGIL_SERVER_PLACEMENT_RIVALRY_H_
#define VIGIL_SERVER_PLACEMENT_RIVALRY_H_

#include <string>

#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

enum class Verdict {
  kNoRivals,
  kGoesOn,
  kWaits,  // the other one outranks it, but could not be followed now
  kFollows,
  kRefuses,
};

// What the server `own` does. Each of the two is a master, or has none. `claimed`: the other group,
// or a sentinel that watches it, counts `own` as one of its servers.
Verdict Judge(const ServerFacts& own, const ServerFacts& other, bool claimed);

// Whether `own`, which has data and no master, keeps its data from `master`, the master of another
// group. That master may have restarted without its data, and no lapse of time makes its writes
// worth more than the older ones. Sentinels that name the master decide for it, and so does an
// operator who has given it a backup or has promoted it.
bool AwaitsDecision(const ServerFacts& own, const ServerFacts& master);

// Rule 1, without the sentinels.
bool AreRelated(const ServerFacts& a, const ServerFacts& b);
// Rule 2. A strict total order on servers of different names.
bool Outranks(const ServerFacts& a, const ServerFacts& b);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_RIVALRY_H_
