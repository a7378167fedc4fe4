#include "vigil/recipes/lock.h"

#include <unistd.h>

#include <algorithm>

#include "engine/base/random.h"
#include "engine/command/duration_check.h"
#include "vigil/internal/recipes/contender.h"
#include "vigil/internal/recipes/lease_keeper.h"
#include "vigil/internal/recipes/remote_lock.h"

namespace vigil {
namespace recipes {

// The state of a LockGuard, at an address that does not change.
class Holder {
 public:
  Holder(Store& store, LockCommands commands, const LockGrant& grant, std::stop_token cancel)
      : store_(store), commands_(std::move(commands)), grant_(grant), cancel_(std::move(cancel)) {}
  ~Holder() { Release().IgnoreError(); }

  static absl::StatusOr<LockGuard> Of(Store& store, const Contender& contender,
                                      const std::stop_token& cancel) {
    if (!contender.result.ok()) return contender.result.status();
    auto holder = std::make_shared<Holder>(store, contender.commands(), *contender.result, cancel);
    if (absl::Status s = holder->Keep(); !s.ok()) return s;
    return LockGuard(std::move(holder));
  }

  // Stops renewing the lock, and returns the release call for the caller to run. That call yields
  // kAborted if the lock had already been lost or released.
  OneCall<Receipt> End() {
    const bool held = keeper_.IsValid(id_);
    const absl::Status lost = absl::AbortedError("the lock had been lost, or released before");
    if (!keeper_.Remove(id_)) return {lost, nullptr};
    // Send the release even if the lease has expired by our clock. The master may still record us
    // as the holder, and the next caller would then have to wait for the ttl.
    return {ReleaseCommand(), [held, lost](const Outcome& outcome) -> absl::StatusOr<Receipt> {
              if (!held || !outcome.As<bool>()) return lost;
              return outcome.receipt;
            }};
  }
  absl::Status Release() {
    const OneCall<Receipt> call = End();
    if (!call.command.ok() || !cancel_.stop_possible()) return call.Run(store_).status();
    const auto outcome = HooksOf(store_).Finish(**call.command, cancel_);
    return outcome.ok() ? call.convert(*outcome).status() : outcome.status();
  }

 private:
  friend class vigil::AsyncLock;
  friend class vigil::LockGuard;

  absl::Status Keep() {
    const auto id =
        keeper_.Add({grant_.lease, &HooksOf(store_), commands_.Renew(grant_.grant), lost_});
    if (!id.ok()) {
      OneCall<bool>{ReleaseCommand(), &Outcome::As<bool>}.Run(store_).IgnoreError();
      return id.status();
    }
    id_ = *id;
    // Closing the store stops the renewals but does not release the lock, because the application
    // may still be in its critical section.
    on_close_ = store_.OnClose([this] { keeper_.Remove(id_); });
    return absl::OkStatus();
  }
  // Returns the command that releases the lock. Its timeout is at most the ttl, because after that
  // time waiters can take the lock without a release.
  SharedCommand ReleaseCommand() const {
    return commands_.Release(grant_.caller, grant_.grant,
                             std::min<absl::Duration>(commands_.options.ttl, commands_.timeout()));
  }

  Store& store_;
  const LockCommands commands_;
  const std::string owner_ = internal::kOwnerPrefix + commands_.name;
  const LockGrant grant_;
  const std::stop_token cancel_;
  LeaseKeeper& keeper_ = LeaseKeeper::OfThisProcess();
  LeaseKeeper::Id id_ = 0;
  std::stop_source lost_;
  Subscription on_close_;
};

namespace {

std::string ProcessName() {
  char host[128] = {};
  gethostname(host, sizeof host - 1);
  return host + ("/" + std::to_string(getpid()));
}

absl::StatusOr<std::shared_ptr<Contender>> NewContender(Store& store, LockCommands commands,
                                                        absl::Duration wait) {
  LockOptions& options = commands.options;
  if (absl::Status s = internal::CheckDuration("wait", wait); !s.ok()) return s;
  if (options.ttl < absl::Milliseconds(100) || options.ttl > absl::Hours(24))
    return InvalidOption("ttl", absl::FormatDuration(options.ttl), "100ms to 24h");
  if (options.holder.size() > 256) return InvalidOption("holder", "too long", "up to 256 bytes");
  options = WithDefaultsOf(store, options);
  if (!IsQuorum(options.ack))
    return InvalidOption("ack", "one that a failover can lose", "kQuorum, kQuorumDurable");
  if (commands.timeout() <= absl::ZeroDuration())
    return InvalidOption("timeout", absl::FormatDuration(commands.timeout()), "more than 0");
  if (options.holder.empty()) options.holder = HooksOf(store).name();
  if (options.holder.empty()) options.holder = ProcessName();
  return std::make_shared<Contender>(std::move(commands), wait, RandomFromSystem,
                                     [] { return SystemClock().Mono(); });
}

}  // namespace
}  // namespace recipes

absl::StatusOr<LockGuard> Lock::Acquire(Duration wait, const std::stop_token& cancel) const {
  const auto contender = recipes::NewContender(*store_, {name_, options_}, wait);
  if (!contender.ok()) return contender.status();
  recipes::HooksOf(*store_).Run(**contender, cancel);
  return recipes::Holder::Of(*store_, **contender, cancel);
}

// Sends the query as a write that changes nothing, so that the master answers it and measures the
// heartbeat's age by its own clock.
absl::StatusOr<LockStatus> Lock::status() const {
  const recipes::LockCommands commands{
      name_,
      {.ack = Ack::kMemory, .timeout = internal::Access::Resolve(*store_, options_.timeout)}};
  const SharedCommand command = commands.Make({.rule = "lock.status"});
  auto status =
      recipes::OneCall<LockStatus>{command, &internal::Outcome::As<LockStatus>}.Run(*store_);
  if (status.ok()) status->name = name_;
  return status;
}

Deferred<LockGuard> AsyncLock::Acquire(Duration wait) const {
  return [lock = lock_, wait](Done<LockGuard> done) {
    Store& store = *lock.store_;
    const auto made = recipes::NewContender(store, {lock.name_, lock.options_}, wait);
    if (!made.ok()) return OperationOf(made.status());
    return recipes::HooksOf(store).Start(
        *made, [&store, contender = *made, done = std::move(done)]() mutable {
          absl::StatusOr<LockGuard> guard = recipes::Holder::Of(store, *contender, {});
          if (done) done(std::move(guard));
        });
  };
}

Deferred<Receipt> AsyncLock::Release(LockGuard guard) {
  return [holder = std::move(guard.holder_)](Done<Receipt> done) {
    return holder->End().Defer(&holder->store_).Then(std::move(done));
  };
}

Deferred<RemoteLock::Grant> RemoteLock::Acquire(Duration wait) const {
  return [lock = *this, wait](Done<Grant> done) {
    const auto made = recipes::NewContender(*lock.store_, {lock.name_, lock.options_}, wait);
    if (!made.ok()) return OperationOf(made.status());
    return recipes::HooksOf(*lock.store_)
        .Start(*made, [contender = *made, done = std::move(done)]() mutable {
          const absl::StatusOr<recipes::LockGrant>& got = contender->result;
          if (!done) return;
          if (!got.ok()) return done(got.status());
          done(Grant{{got->caller, got->grant}, got->token, got->lease.length()});
        });
  };
}

Deferred<bool> RemoteLock::Renew(const Ticket& ticket) const {
  const recipes::LockCommands commands{name_, recipes::WithDefaultsOf(*store_, options_)};
  return recipes::OneCall<bool>{commands.Renew(ticket.grant), &internal::Outcome::As<bool>}.Defer(
      store_);
}

Deferred<bool> RemoteLock::Release(const Ticket& ticket) const {
  const recipes::LockCommands commands{name_, recipes::WithDefaultsOf(*store_, options_)};
  return recipes::OneCall<bool>{commands.Release(ticket.caller, ticket.grant, commands.timeout()),
                                &internal::Outcome::As<bool>}
      .Defer(store_);
}

bool LockGuard::held() const { return holder_->keeper_.IsValid(holder_->id_); }
std::stop_token LockGuard::lost() const { return holder_->lost_.get_token(); }
uint64_t LockGuard::token() const { return holder_->grant_.token; }
KeyName LockGuard::key() const { return {holder_->owner_, {kProtectedDatabase}}; }
Batch LockGuard::Fenced() const {
  Batch batch = Batch().Check(key().name, token(), {key().database});
  internal::Access::FenceAck(batch) = holder_->commands_.options.ack;
  // On any other store, the check would fail as if the lock were lost.
  if (recipes::HooksOf(holder_->store_).is_cache_node()) {
    internal::Access::Refusal(batch) = absl::InvalidArgumentError(
        "the lock is on a CacheNode; nothing was applied. Fenced writes need a vigil::Node, which "
        "also holds the lock");
  }
  return batch;
}
absl::Status LockGuard::Release() { return holder_->Release(); }

}  // namespace vigil
