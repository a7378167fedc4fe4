#include "vigil/recipes/lock.h"

#include <utility>

#include "vigil/operation.h"
#include "vigil/recipes/checks.h"
#include "vigil/recipes/contender.h"
#include "vigil/recipes/lease_keeper.h"
#include "vigil/recipes/lock_keys.h"

namespace vigil {
namespace recipes {

// The state of a Lock, at an address that does not change.
class Holder {
 public:
  explicit Holder(LockKeys keys) : keys_(std::move(keys)) {}
  ~Holder() { Release().IgnoreError(); }

  absl::Status Acquire() {
    const absl::StatusOr<Grant> grant = Contender(keys_).Run();
    if (!grant.ok()) return grant.status();
    token_ = grant->token;
    const auto id =
        keeper_.Add({.lease = grant->lease,
                     .store = &keys_.store(),
                     .renew = [this] { return keys_.Renew(token_); },
                     .lost = lost_});
    if (!id.ok()) {
      keys_.Release(token_).IgnoreError();
      return id.status();
    }
    id_ = *id;
    // No release: the application may still be at work.
    on_close_ = keys_.store().OnClose([this] { keeper_.Remove(id_); });
    return absl::OkStatus();
  }

  absl::Status Release() {
    const bool held = keeper_.IsValid(id_);
    if (keeper_.Remove(id_)) {
      // Even after a loss, since it may spare the next holder its wait.
      absl::Status released = keys_.Release(token_);
      if (held && !absl::IsAborted(released)) return released;
    }
    return absl::AbortedError("the lock had been lost, or released before");
  }

 private:
  friend class vigil::Lock;

  const LockKeys keys_;
  LeaseKeeper& keeper_ = LeaseKeeper::OfThisProcess();
  LeaseKeeper::Id id_ = 0;
  uint64_t token_ = 0;
  std::stop_source lost_;
  Subscription on_close_;
};

}  // namespace recipes

absl::StatusOr<Lock> Lock::Acquire(Store& store, std::string_view name,
                                   const LockOptions& options) {
  if (options.ttl < absl::Milliseconds(100) || options.ttl > absl::Hours(24)) {
    return recipes::InvalidOption("ttl", absl::FormatDuration(options.ttl),
                                  "100ms to 24h");
  }
  if (!IsQuorum(options.ack)) {
    return recipes::InvalidOption("ack", "one that a failover can lose",
                                  "kQuorum, kQuorumDurable");
  }
  auto holder = std::make_unique<recipes::Holder>(
      recipes::LockKeys(store, name, options));
  if (absl::Status s = holder->Acquire(); !s.ok()) return s;
  return Lock(std::move(holder));
}

Lock::Lock(std::unique_ptr<recipes::Holder> holder)
    : holder_(std::move(holder)) {}
Lock::Lock(Lock&&) noexcept = default;
Lock& Lock::operator=(Lock&&) noexcept = default;
Lock::~Lock() = default;

bool Lock::held() const { return holder_->keeper_.IsValid(holder_->id_); }
std::stop_token Lock::lost() const { return holder_->lost_.get_token(); }
uint64_t Lock::token() const { return holder_->token_; }
KeyName Lock::key() const {
  return {holder_->keys_.owner(), kProtectedDatabase};
}
Batch Lock::Fenced() const {
  return Batch().In(key().database).Check(key().name, token()).In(0);
}
absl::Status Lock::Release() { return holder_->Release(); }

}  // namespace vigil
