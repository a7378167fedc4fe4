// Lets a server that has only the hash of a password prove that, before it is sent the password.
//
//   caller ── VIGIL.PROVE user address nonce HMAC(hash, "caller" address nonce) ─▶ callee
//          ◀──────────────────────────────── HMAC(hash, "callee" address nonce) ──
//
// The caller proves itself first, so a stranger gets nothing with which to guess the password. The
// callee checks that `address` is its own, so a stranger cannot relay the call to a real server.
#ifndef VIGIL_SERVER_PEERS_OPENSSL_HASH_PROOF_H_
#define VIGIL_SERVER_PEERS_OPENSSL_HASH_PROOF_H_

#include <functional>

#include "vigil/redis/config/config.h"
#include "vigil/redis/dispatch/command_table.h"
#include "vigil/server/peers/openssl_connection.h"

namespace vigil::redis {

// Whether `server` proves that it has the hash of the password in `login`. Waits for the answer.
bool ProvesHash(const Endpoint& server, const ServerCredentials& login);

// Adds the callee's command. `config` returns the present users, on any thread.
void AddProveCommand(CommandTable& table, std::function<Config()> config);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_OPENSSL_HASH_PROOF_H_
