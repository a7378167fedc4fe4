// Authentication: two nodes prove to each other that they belong to the same
// group, before they exchange anything else. Pure: decides what is sent and
// what is accepted.
//
//   dials                                   is dialled
//     nonce ─────────────────────────────▶
//           ◀───────────────────────────── challenge = time, random, seal
//     proof = HMAC(secret, "dials",
//       address, nonce, challenge) ──────▶  one of the secrets gives the same
//     the secret gives the same  ◀──────── proof = HMAC(secret, "is dialled", ...), pass
//     every other call, with the pass ───▶  its seal is good
//
// The secret is never sent. The dialling node proves itself first, so a
// stranger who dials gets no proof to guess secrets with. It sends nothing else
// before the dialled node has proved itself, so a stranger at a member's
// address learns nothing. A proof is valid for one challenge and for the
// address that was dialled, so a stranger at one member's address cannot use it
// at another's. Without TLS, a relay between two nodes can deceive them, but
// only one member at a time.
//
// A node may be dialled by an alias. So with the challenge it tells its own address, and
// the endpoint at which the connection arrived, and it accepts a proof for either. The
// dialling node makes a proof only for what it has dialled itself. If that is neither, a
// load balancer or a stranger is in between, and it dials the node's own address instead.
// But if the secret is a password of Redis, it trusts whoever is at an address of `join`.
//
// The dialled node keeps no state. It seals challenges and passes with a key of
// this process, together with the peer's end of the connection (as the
// transport names it). So they are not valid on another connection, nor after a
// restart. A pass also ends when the credentials that it was given under are
// replaced.
//
// A client dials in the same way, with a secret of its own. Its pass names the
// access of that secret, under the seal. Members dial with their own secret only,
// so a client cannot pose as the dialled member either. The same holds for a witness,
// whose secret is a digest of the members'.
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

// The length of a nonce, and of the random part of a challenge and of a pass.
inline constexpr size_t kNonceBytes = 16;
// A peer answers a challenge at once. When a pass has expired, it asks for
// another.
inline constexpr absl::Duration kChallengeValid = absl::Seconds(30);
inline constexpr absl::Duration kPassValid = absl::Minutes(10);

// A proof has a MAC for each secret, so this also bounds the guesses in one attempt.
inline constexpr size_t kSecretsMax = 4;

struct Proof {
  std::string nonce;
  std::string challenge;
  std::string address;  // the one that was dialled
  std::string proof;    // empty: there is no secret
};

// A secret that makes the same proofs. For "redis-password=...", which a person has chosen
// and may use elsewhere, it is a digest: that can be stored in its place. Idempotent.
std::string KeyOfSecret(std::string_view secret);

// What a node that has `secret` accepts for Access::kWitness.
std::string WitnessSecretOf(std::string_view secret);

// Stands for "no secret" in a list of secrets. A node that has it beside a real one works with
// nodes of both kinds, so a running group can get its first secret, or lose its last.
inline constexpr char kOpenSecret[] = "redis-without-password";

// kUnauthenticated, with Reason::kWrongSecret.
absl::Status WrongSecret(std::string why);
// Whether a node with `secrets` works with one that has none.
bool IsOpen(const std::vector<std::string>& secrets);

// The proof of the dialling node. Empty without a secret.
std::string ProofOfDialler(const std::vector<std::string>& secrets, const Proof& what);
// Whether `proof` is the dialled node's proof. `what` is as it was sent.
bool IsProofOfDialled(const std::vector<std::string>& secrets, const Proof& what,
                      std::string_view proof);

// For a client that shows its secret itself, because it cannot answer a challenge.
// Errors: as Authentication::Check. A member's secret is never accepted this way.
absl::Status CheckToken(const std::vector<ClientCredential>& clients, std::string_view token,
                        Access needed);

// The dialled node's side. `peer` is the other end of the connection.
class Authentication {
 public:
  // `key` is random, and known to this process only. `address` is where the
  // other members reach this node.
  Authentication(std::string key, std::string address);

  const std::string& address() const { return address_; }

  struct Granted {
    std::string proof;
    std::string pass;
    Access access = Access::kMember;
  };

  // REQUIRES: `random` has kNonceBytes. kInvalidArgument: the nonce has another
  // length.
  absl::StatusOr<std::string> Challenge(std::string_view nonce, std::string_view peer,
                                        std::string_view random, MonoTime now) const;

  // kUnauthenticated: the message tells the dialling node why. `endpoint` is this
  // node's end of the connection; empty: it is not known.
  absl::StatusOr<Granted> Prove(const Proof& proof, std::string_view peer,
                                const std::vector<std::string>& secrets, uint64_t version,
                                std::string_view random, MonoTime now,
                                const std::vector<ClientCredential>& clients = {},
                                std::string_view endpoint = {}) const;

  // kUnauthenticated: the pass is not valid, or no longer. kPermissionDenied: it
  // grants less than `needed`.
  absl::Status Check(std::string_view pass, std::string_view peer, uint64_t version, MonoTime now,
                     Access needed = Access::kMember) const;

 private:
  std::string Stamp(MonoTime now) const;
  // `stamped` begins with a Stamp().
  bool IsOver(std::string_view stamped, absl::Duration valid, MonoTime now) const;
  std::string Seal(std::string_view what, std::string_view peer, std::string_view nonce,
                   std::string_view plain) const;

  const std::string key_;
  const std::string address_;
  // Secret. Without it a stamp would tell anybody how long the machine is up.
  const uint64_t time_offset_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_AUTHENTICATION_H_
