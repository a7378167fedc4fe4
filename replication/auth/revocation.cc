#include "replication/auth/revocation.h"

#include <algorithm>

#include "replication/auth/authentication.h"

namespace vigil::replication {

bool RevokesMembers(const Security& before, const Security& after) {
  if (after.requires_certificate() &&
      after.material.authority.find(before.material.authority) == std::string::npos)
    return true;
  if (IsOpen(after.secrets)) return false;
  return IsOpen(before.secrets) ||
         std::ranges::any_of(before.secrets, [&](const std::string& secret) {
           return std::ranges::count(after.secrets, KeyOfSecret(secret), KeyOfSecret) == 0;
         });
}

bool RevokesClients(const Security& before, const Security& after) {
  return RevokesMembers(before, after) ||
         std::ranges::any_of(before.clients, [&](const ClientCredential& client) {
           return !CheckToken(after.clients, client.secret, client.access).ok();
         });
}

}  // namespace vigil::replication
