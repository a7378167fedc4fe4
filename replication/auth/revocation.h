// Decides whether a change of a node's credentials takes access away from anybody. Pure.
#ifndef VIGIL_REPLICATION_AUTH_REVOCATION_H_
#define VIGIL_REPLICATION_AUTH_REVOCATION_H_

#include "replication/auth/security.h"

namespace vigil::replication {

// Returns true if `after` may refuse a member that `before` accepted: a secret or a certificate
// authority has been removed, or the node has begun to ask for a secret.
bool RevokesMembers(const Security& before, const Security& after);

// Returns true if `after` may refuse a client that `before` accepted, or grants a client less.
bool RevokesClients(const Security& before, const Security& after);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_REVOCATION_H_
