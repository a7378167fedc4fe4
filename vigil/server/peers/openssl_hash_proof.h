// A challenge-response exchange in which a server proves that it has a password's hash, before the
// password itself is sent to that server.
//
//   caller ── VIGIL.PROVE user address nonce HMAC(hash, "caller" address nonce) ─▶ callee
//          ◀──────────────────────────────── HMAC(hash, "callee" address nonce) ──
//
// The caller authenticates first, so an unauthenticated client learns nothing that helps it guess
// the password. The callee checks that `address` is its own, so an impostor cannot relay the call
// to a real server.
#ifndef VIGIL_SERVER_PEERS_OPENSSL_HASH_PROOF_H_
#define VIGIL_SERVER_PEERS_OPENSSL_HASH_PROOF_H_

#include <functional>

#include "vigil/redis/config/config.h"
#include "vigil/redis/dispatch/command_table.h"
#include "vigil/server/peers/openssl_connection.h"

namespace vigil::redis {

// Returns true if `server` proves that it has the hash of the password in `login`. Blocks until the
// server answers.
bool ProvesHash(const Endpoint& server, const ServerCredentials& login);

// Adds the VIGIL.PROVE command. `config` must return the current users, and may be called on any
// thread.
void AddProveCommand(CommandTable& table, std::function<Config()> config);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_OPENSSL_HASH_PROOF_H_
