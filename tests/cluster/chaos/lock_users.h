// The threads of a node's process that compete with the other processes for a lock and for the
// lead, until they are stopped. They report to the LockChecker.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_LOCK_USERS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_LOCK_USERS_H_

#include <stop_token>

#include "vigil/store.h"

namespace vigil::chaos {

void CompeteForLock(const std::stop_token& stop, Store* store, absl::Duration ttl);
void CompeteForLead(const std::stop_token& stop, Store* store);

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_LOCK_USERS_H_
