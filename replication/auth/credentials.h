// Credentials: holds a node's current Security settings. The settings may be replaced while the
// node runs, and each new connection uses the latest version.
//
// Thread-safe.
#ifndef VIGIL_REPLICATION_AUTH_CREDENTIALS_H_
#define VIGIL_REPLICATION_AUTH_CREDENTIALS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "replication/auth/revocation.h"
#include "replication/auth/security.h"

namespace vigil::replication {

class Credentials {
 public:
  struct Version {
    uint64_t number = 0;  // Incremented by each Replace().
    Security security;
  };

  explicit Credentials(Security security = {})
      : now_(std::make_shared<Version>(Version{1, std::move(security)})) {}

  std::shared_ptr<const Version> now() const {
    MutexLock lock(mu_);
    return now_;
  }

  void Replace(Security security) {
    MutexLock lock(mu_);
    Install(std::move(security));
  }

  // Replaces only the TLS material.
  void Replace(TlsMaterial material) {
    MutexLock lock(mu_);
    Security security = now_->security;
    security.material = std::move(material);
    Install(std::move(security));
  }

  // Returns true if a version after `version` has taken access away from any member, or from any
  // client if `is_member` is false. It takes no lock, so a stream can ask for each message.
  bool HasRevokedSince(uint64_t version, bool is_member) const {
    return (is_member ? members_revoked_in_ : clients_revoked_in_) > version;
  }

 private:
  void Install(Security security) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const uint64_t number = now_->number + 1;
    if (RevokesMembers(now_->security, security)) members_revoked_in_ = number;
    if (RevokesClients(now_->security, security)) clients_revoked_in_ = number;
    now_ = std::make_shared<Version>(Version{number, std::move(security)});
  }

  // The numbers of the last versions that took access away.
  std::atomic<uint64_t> members_revoked_in_ = 0;
  std::atomic<uint64_t> clients_revoked_in_ = 0;
  mutable Mutex mu_;
  std::shared_ptr<const Version> now_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_CREDENTIALS_H_
