// Authentication: two nodes prove to each other that they belong to the same group before they
// exchange anything else. This code does no I/O. It only decides what is sent and what is accepted.
//
//   dials                                   is dialled
//     nonce ─────────────────────────────▶
//           ◀───────────────────────────── challenge = time, random, seal
//     proof = HMAC(secret, "dials",
//       address, nonce, challenge) ──────▶ verifies the proof with each of its secrets
//     verifies the proof  ◀─────────────── proof = HMAC(secret, "is dialled", ...), session token
//     later calls, with the token ───────▶ verifies the token's seal
//
// The code calls the session token a "pass".
//
// The secret is never sent. The dialling node proves itself first, so an attacker who dials gets no
// proof to test guessed secrets against. The dialling node sends nothing else until the dialled
// node has proved itself, so an impostor at a member's address learns no data. A proof is valid
// only for one challenge and for the dialled address, so an impostor cannot replay it to another
// member. Without TLS, a man in the middle can deceive two nodes, but only one member at a time.
//
// A node may be dialled by an alias. Along with the challenge it therefore sends its own address
// and the endpoint at which the connection arrived, and it accepts a proof for either. The dialling
// node makes a proof only for the address or endpoint that it actually dialled. If neither matches,
// a load balancer or an attacker is in between, and the dialling node redials the peer's own
// address. There is one exception: if the secret is a Redis password, the addresses in the `join`
// option are trusted.
//
// The dialled node keeps no state. It seals each challenge and session token with an HMAC. The
// HMAC's key is private to this process, and its input includes the peer's end of the connection.
// Challenges and tokens are therefore invalid on another connection and after a restart. A session
// token also becomes invalid when the node's credentials are replaced.
//
// A client authenticates in the same way, with a client secret. Its session token contains the
// access level of that secret, protected by the seal. A dialling member accepts only the members'
// secret, so a client cannot pose as the dialled member. Neither can a witness, whose secret is a
// digest of the members' secret.
//
// Thread-safety: immutable.
#ifndef VIGIL_REPLICATION_AUTH_AUTHENTICATION_H_
#define VIGIL_REPLICATION_AUTH_AUTHENTICATION_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/auth/security.h"

namespace vigil::replication {

// The length of a nonce, and of the random part of a challenge or a session token.
inline constexpr size_t kNonceBytes = 16;
// The lifetimes of a challenge and of a session token. A peer answers a challenge immediately, and
// requests a new token when its token has expired.
inline constexpr absl::Duration kChallengeLifetime = absl::Seconds(30);
inline constexpr absl::Duration kSessionTokenLifetime = absl::Minutes(10);

// The maximum number of secrets of a node. A proof contains one MAC per secret, so this also limits
// how many secrets an attacker can guess in one attempt.
inline constexpr size_t kSecretsMax = 4;

struct Proof {
  std::string nonce;
  std::string challenge;
  std::string address;  // The address that was dialled.
  std::string proof;    // Empty if the dialling node has no secret.
};

// Returns a secret that produces the same proofs as `secret`. For "redis-password=..." the result
// is a digest, which can be stored in place of a password that a person may also use elsewhere.
// Other secrets are returned unchanged. Idempotent.
std::string KeyOfSecret(std::string_view secret);

// Returns the secret that grants Access::kWitness on a node whose own secret is `secret`.
std::string WitnessSecretOf(std::string_view secret);

// Stands for "no secret" in a list of secrets. A node that lists it next to a real secret works
// with peers both with and without a secret. This lets a running group add its first secret or
// remove its last one.
inline constexpr char kOpenSecret[] = "redis-without-password";

// Returns a kUnauthenticated error with Reason::kWrongSecret.
absl::Status WrongSecret(std::string why);
// True if a node with `secrets` accepts peers that have no secret.
bool IsOpen(const std::vector<std::string>& secrets);

// Returns the dialling node's proof, which is empty if `secrets` is empty.
std::string ProofOfDialler(const std::vector<std::string>& secrets, const Proof& what);
// True if `proof` is a valid proof from the dialled node. `what` must be what the dialling node
// sent.
bool IsProofOfDialled(const std::vector<std::string>& secrets, const Proof& what,
                      std::string_view proof);

// Checks the bearer token of a client that cannot answer a challenge and so sends its secret
// directly. A member's secret is never accepted this way. Returns the same errors as
// Authentication::Check.
absl::Status CheckToken(const std::vector<ClientCredential>& clients, std::string_view token,
                        Access needed);

// The dialled node's side of the handshake. In all methods, `peer` names the remote end of the
// connection.
class Authentication {
 public:
  // `key` is random, and known to this process only. `address` is where the other members reach
  // this node.
  Authentication(std::string key, std::string address);

  const std::string& address() const { return address_; }

  struct Granted {
    std::string proof;
    std::string pass;
    Access access = Access::kMember;
  };

  // Returns a challenge for `nonce`, or kInvalidArgument if the nonce is not kNonceBytes long.
  // REQUIRES: `random` is kNonceBytes long.
  absl::StatusOr<std::string> Challenge(std::string_view nonce, std::string_view peer,
                                        std::string_view random, MonoTime now) const;

  // Verifies the dialling node's proof, and returns this node's proof and a session token. On
  // failure returns kUnauthenticated, with a message for the dialling node. `endpoint` is this
  // node's end of the connection, or empty if unknown.
  absl::StatusOr<Granted> Prove(const Proof& proof, std::string_view peer,
                                const std::vector<std::string>& secrets, uint64_t version,
                                std::string_view random, MonoTime now,
                                const std::vector<ClientCredential>& clients = {},
                                std::string_view endpoint = {}) const;

  // Checks a session token. Returns kUnauthenticated if the token is invalid or has expired, and
  // kPermissionDenied if it grants less access than `needed`.
  absl::Status Check(std::string_view pass, std::string_view peer, uint64_t version, MonoTime now,
                     Access needed = Access::kMember) const;

 private:
  std::string Stamp(MonoTime now) const;
  // True if `stamped`, which begins with a Stamp(), is older than `valid` or lies in the future.
  bool IsOver(std::string_view stamped, absl::Duration valid, MonoTime now) const;
  std::string Seal(std::string_view what, std::string_view peer, std::string_view nonce,
                   std::string_view plain) const;

  const std::string key_;
  const std::string address_;
  // A secret offset added to timestamps, which would otherwise reveal the machine's uptime.
  const uint64_t time_offset_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_AUTHENTICATION_H_
