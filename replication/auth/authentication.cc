#include "replication/auth/authentication.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/coding.h"
#include "engine/base/reason.h"
#include "replication/auth/openssl_hmac.h"

namespace vigil::replication {
namespace {

constexpr size_t kNumberBytes = 8;
constexpr size_t kMacBytes = 32;

std::string Number(uint64_t n) {
  std::string out;
  engine::AppendFixed64(n, out);
  return out;
}

uint64_t ReadNumber(std::string_view s) { return engine::LoadLittleEndian<kNumberBytes>(s.data()); }

// Concatenates `parts`, each prefixed with its length, so that different lists never produce the
// same bytes.
std::string Joined(std::initializer_list<std::string_view> parts) {
  std::string out;
  for (std::string_view part : parts) {
    out += Number(part.size());
    out += part;
  }
  return out;
}

std::string MacOf(std::string_view secret, std::string_view side, const Proof& what) {
  return Hmac(KeyOfSecret(secret),
              Joined({"vigil admission 1", side, what.address, what.nonce, what.challenge}));
}

std::string DialledMac(std::string_view secret, const Proof& what) {
  return MacOf(secret, "is dialled", what);
}

std::string DiallerMac(std::string_view secret, const Proof& what) {
  return MacOf(secret, "dials", what);
}

bool Proves(const Proof& proof, std::string_view secret) {
  const std::string_view macs = proof.proof;
  const std::string mac = DiallerMac(secret, proof);
  if (macs.size() % kMacBytes != 0 || macs.size() > kSecretsMax * kMacBytes) return false;
  for (size_t at = 0; at < macs.size(); at += kMacBytes) {
    if (ConstantTimeEqualBytes(macs.substr(at, kMacBytes), mac)) return true;
  }
  return false;
}

absl::Status NotAuthenticated(std::string why) {
  return absl::UnauthenticatedError(std::move(why));
}

absl::Status CheckAccess(Access granted, Access needed) {
  if (granted == needed || granted == Access::kMember) return absl::OkStatus();
  if (granted == Access::kWitness)
    return absl::PermissionDeniedError("this secret is a witness'; nothing was changed");
  if (granted > needed) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat(needed >= Access::kMember  ? "a client's secret does not make a member"
                   : granted == Access::kRead ? "this secret is read-only"
                                              : "this secret does not allow administration",
                   "; nothing was changed"));
}

}  // namespace

absl::Status CheckToken(const std::vector<ClientCredential>& clients, std::string_view token,
                        Access needed) {
  for (const ClientCredential& client : clients) {
    if (ConstantTimeEqualBytes(token, client.secret)) return CheckAccess(client.access, needed);
  }
  return NotAuthenticated("the token does not match any client's secret");
}

absl::Status WrongSecret(std::string why) {
  return engine::WithReason(Reason::kWrongSecret, NotAuthenticated(std::move(why)));
}

std::string KeyOfSecret(std::string_view secret) {
  if (!secret.starts_with("redis-password=")) return std::string(secret);
  return absl::BytesToHexString(Hmac(secret, "vigil key 1"));
}

std::string WitnessSecretOf(std::string_view secret) {
  return absl::BytesToHexString(Hmac(KeyOfSecret(secret), "vigil witness 1"));
}

bool IsOpen(const std::vector<std::string>& secrets) {
  return secrets.empty() || std::ranges::count(secrets, kOpenSecret) > 0;
}

std::string ProofOfDialler(const std::vector<std::string>& secrets, const Proof& what) {
  std::string proof;
  for (const std::string& secret : secrets) proof += DiallerMac(secret, what);
  return proof;
}

bool IsProofOfDialled(const std::vector<std::string>& secrets, const Proof& what,
                      std::string_view proof) {
  if (proof.empty()) return IsOpen(secrets);
  return std::ranges::any_of(secrets, [&](const std::string& secret) {
    return ConstantTimeEqualBytes(proof, DialledMac(secret, what));
  });
}

Authentication::Authentication(std::string key, std::string address)
    : key_(std::move(key)),
      address_(std::move(address)),
      time_offset_(ReadNumber(Hmac(key_, "time"))) {}

std::string Authentication::Stamp(MonoTime now) const {
  return Number(static_cast<uint64_t>(now.ns) + time_offset_);
}

bool Authentication::IsOver(std::string_view stamped, absl::Duration valid, MonoTime now) const {
  const absl::Duration age =
      now - MonoTime{static_cast<int64_t>(ReadNumber(stamped) - time_offset_)};
  return age < absl::ZeroDuration() || age > valid;
}

std::string Authentication::Seal(std::string_view what, std::string_view peer,
                                 std::string_view nonce, std::string_view plain) const {
  return Hmac(key_, Joined({what, peer, nonce, plain}));
}

absl::StatusOr<std::string> Authentication::Challenge(std::string_view nonce, std::string_view peer,
                                                      std::string_view random, MonoTime now) const {
  if (nonce.size() != kNonceBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat("the nonce has ", nonce.size(), " bytes, not ", kNonceBytes));
  }
  std::string plain = Stamp(now);
  plain += random;
  return plain + Seal("challenge", peer, nonce, plain);
}

absl::StatusOr<Authentication::Granted> Authentication::Prove(
    const Proof& proof, std::string_view peer, const std::vector<std::string>& secrets,
    uint64_t version, std::string_view random, MonoTime now,
    const std::vector<ClientCredential>& clients, std::string_view endpoint) const {
  const std::string_view challenge = proof.challenge;
  if (challenge.size() != kNumberBytes + kNonceBytes + kMacBytes) {
    return NotAuthenticated("the challenge was not issued by this node");
  }
  const std::string_view plain = challenge.substr(0, kNumberBytes + kNonceBytes);
  if (!ConstantTimeEqualBytes(challenge.substr(plain.size()),
                              Seal("challenge", peer, proof.nonce, plain)) ||
      IsOver(plain, kChallengeLifetime, now)) {
    return NotAuthenticated("the challenge has expired or belongs to another connection");
  }
  Granted granted;
  if (secrets.empty()) {
    if (!proof.proof.empty() && !Proves(proof, kOpenSecret))
      return WrongSecret("the other side has a shared secret, and this node none");
  } else if (proof.proof.empty()) {
    if (!IsOpen(secrets)) return WrongSecret("this node needs a shared secret, but none was shown");
  } else {
    std::vector<ClientCredential> restricted = clients;
    for (const std::string& secret : secrets) {
      if (Proves(proof, secret)) granted.proof = DialledMac(secret, proof);
      restricted.push_back({WitnessSecretOf(secret), Access::kWitness});
    }
    // Try the secrets of clients and witnesses. Such a caller has only one secret, so its whole
    // proof must equal a single MAC.
    for (const ClientCredential& client : restricted) {
      if (!ConstantTimeEqualBytes(proof.proof, DiallerMac(client.secret, proof))) continue;
      granted.proof = DialledMac(client.secret, proof);
      granted.access = client.access;
    }
    if (granted.proof.empty()) return WrongSecret("the shared secret does not match");
    if (proof.address != address_ && (endpoint.empty() || proof.address != endpoint)) {
      return NotAuthenticated(
          absl::StrCat("it means to reach '", proof.address, "', and this is '", address_, "'"));
    }
  }
  std::string pass = Stamp(now) + Number(version);
  pass += random;
  pass += static_cast<char>(granted.access);
  pass += Seal("pass", peer, {}, pass);
  granted.pass = std::move(pass);
  return granted;
}

absl::Status Authentication::Check(std::string_view pass, std::string_view peer, uint64_t version,
                                   MonoTime now, Access needed) const {
  if (pass.empty()) return NotAuthenticated("this connection was not admitted");
  constexpr size_t kPlainBytes = 2 * kNumberBytes + kNonceBytes + 1;
  if (pass.size() != kPlainBytes + kMacBytes ||
      !ConstantTimeEqualBytes(pass.substr(kPlainBytes),
                              Seal("pass", peer, {}, pass.substr(0, kPlainBytes)))) {
    return NotAuthenticated("the session token belongs to another connection");
  }
  if (ReadNumber(pass.substr(kNumberBytes)) != version ||
      IsOver(pass, kSessionTokenLifetime, now)) {
    return NotAuthenticated("the session token has expired");
  }
  return CheckAccess(static_cast<Access>(pass[kPlainBytes - 1]), needed);
}

}  // namespace vigil::replication
