#include "vigil/internal/cache_node/replaceable_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/reason.h"
#include "engine/command/duration_check.h"
#include "vigil/internal/node/node_impl.h"

namespace vigil {
namespace {

// A cache reports the loss of its group as kUnavailable, because an invalidation may be repeated. For
// any other write, that code promises that nothing was applied.
template <typename T>
absl::StatusOr<T> WithUnknownAsDeadlineExceeded(absl::StatusOr<T> result) {
  if (!absl::IsUnavailable(result.status()) || !MayHaveBeenApplied(result.status())) return result;
  return absl::DeadlineExceededError(
      absl::StrCat("the outcome of the write is unknown: ", result.status().message()));
}

}  // namespace

class ReplaceableStore::AsyncCalls final : public HookedAsync {
 public:
  explicit AsyncCalls(ReplaceableStore& store)
      : HookedAsync(Ack::kDefault, internal::kFallbackTimeout),
        store_(store),
        backend_(store.backend_) {}

  AsyncOperation Await(const CallStep& step, Done<bool> done, AckDelivery delivery) override {
    const auto answer = Answering(std::move(done), delivery);
    if (!answer.ok()) return OperationOf(answer.status());
    if (const auto node = store_.node()) {
      // The end of the node cancels the wait, but the call goes on with the next node.
      auto then = [this, tell = *answer](const absl::StatusOr<bool>& ready) {
        tell(absl::IsCancelled(ready.status()) && !store_.is_attached_ ? true : ready);
      };
      const AsyncOperation begun = Hooks(node->async()).Await(step, then, AckDelivery::kInline);
      if (!begun.accepted()) then(begun.status());
      return begun.accepted() ? begun : AsyncOperation();
    }
    // Without a node nothing can wake the call, so it tries again soon. Only a blocking call waits
    // inline, and that call may be on the callback thread.
    const absl::Duration pause = std::min(step.until - backend_.clock().Mono(), kPollPeriod);
    if (delivery == AckDelivery::kPosted) {
      backend_.Post(pause, [tell = *answer] { tell(true); });
    } else {
      absl::SleepFor(pause);
      (*answer)(true);
    }
    return {};
  }

  // Only Subscribe calls this, with a `read` that does nothing.
  AsyncOperation BeginRead(const Freshness& freshness, std::function<void()> read, Duration timeout,
                           Done<ReadPoint> done) override {
    const auto answer = Answering(std::move(done), AckDelivery::kPosted);
    if (!answer.ok()) return OperationOf(answer.status());
    const auto node = store_.node();
    if (!node) {
      (*answer)(absl::UnavailableError("this node has no group at present"));
      return {};
    }
    const std::shared_ptr<FreshReader>& reader = PartsOf(*node).reader;
    auto then = [this, tell = *answer](const absl::StatusOr<ReadPoint>& point) {
      tell(point.ok() ? point : backend_.WithoutEndOfNode(point.status()));
    };
    return OperationOf(reader, reader->Begin(freshness, std::move(read), timeout, then));
  }

  AsyncOperation BeginUpdate(Items<KeyName>, Body, const TransactOptions&, Done<Receipt>) override {
    return OperationOf(absl::FailedPreconditionError("transactions need a vigil::Node"));
  }
  absl::StatusOr<Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) override {
    return backend_.Accept(std::move(done));
  }
  std::shared_ptr<CacheService> caches() const override { return backend_.caches(); }
  bool is_cache_node() const override { return true; }

 private:
  static constexpr absl::Duration kPollPeriod = absl::Milliseconds(100);

  AsyncOperation Begin(const Command& command, Done<Outcome> done, AckDelivery delivery) override {
    if (internal::HasNotADuration(command))
      return OperationOf(internal::NotADurationError(command));
    auto answer = Answering(std::move(done), delivery);
    if (!answer.ok()) return OperationOf(answer.status());
    if (absl::Status s = store_.CheckWrite(command); !s.ok()) {
      (*answer)(s);
      return {};
    }
    return backend_.BeginInline(command,
                                [tell = *std::move(answer)](absl::StatusOr<Outcome> outcome) {
                                  tell(WithUnknownAsDeadlineExceeded(std::move(outcome)));
                                });
  }

  // Admits a call, and returns the function that ends it. Any thread may call that function, once.
  template <typename T>
  absl::StatusOr<std::function<void(absl::StatusOr<T>)>> Answering(Done<T> done,
                                                                   AckDelivery delivery) {
    using Tell = std::function<void(absl::StatusOr<T>)>;
    if (absl::Status s = store_.CheckCall(); !s.ok()) return s;
    if (delivery == AckDelivery::kPosted) return backend_.Posting(std::move(done));
    return Tell([shared = std::make_shared<Done<T>>(std::move(done))](absl::StatusOr<T> result) {
      if (*shared) (*shared)(std::move(result));
    });
  }

  ReplaceableStore& store_;
  CacheNodeBackend& backend_;
};

ReplaceableStore::ReplaceableStore(CacheNodeBackend& backend, const CacheNodeOptions& options)
    : Store(Ack::kDefault, internal::kFallbackTimeout),
      backend_(backend),
      has_peers_(!options.peers.empty()),
      lock_ttl_max_(options.registry ? absl::Duration(options.registry_lease)
                                     : absl::InfiniteDuration()),
      async_(std::make_unique<AsyncCalls>(*this)),
      closing_(backend.reporter().exceptions()),
      messages_(backend.executor(), backend.reporter().logger()) {
  async_->subscribe = std::bind_front(&MessageRelay::Subscribe, &messages_);
}

ReplaceableStore::~ReplaceableStore() = default;

// --- The inner node

void ReplaceableStore::ExpectNode(bool expects) {
  const MutexLock lock(mu_);
  if (std::exchange(expects_node_, expects) != expects) changed_.NotifyAll();
}

void ReplaceableStore::Attach(Node& node) {
  node_.Publish(node);
  messages_.Attach(node);
  const MutexLock lock(mu_);
  is_attached_ = true;
  changed_.NotifyAll();
}

void ReplaceableStore::Detach() {
  is_attached_ = false;
  messages_.Detach();
}

void ReplaceableStore::AnnounceClose() {
  async_->closing.request_stop();
  closing_.Publish();
}

absl::Status ReplaceableStore::CheckCall() const {
  const CacheService& caches = *backend_.caches();
  if (caches.guard().refuses()) return caches.guard().Refusal();
  if (caches.stopped()) return absl::CancelledError("the node is closed");
  if (!has_peers_) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "tables, rate limiters, locks and messages need a CacheNode with a registry and without "
      "peers, because peers cannot rule out two groups");
}

// A replica without a lease must not forward a write, because it could not report the write's success.
absl::Status ReplaceableStore::CheckWrite(const Command& command) const {
  if (const absl::Duration ttl = LockTtlOf(command); ttl > lock_ttl_max_) {
    return absl::InvalidArgumentError(
        absl::StrCat("ttl is ", absl::FormatDuration(ttl), "; allowed on a CacheNode: up to its ",
                     "registry_lease of ", absl::FormatDuration(lock_ttl_max_)));
  }
  return backend_.CheckDeliverable();
}

absl::StatusOr<absl::Duration> ReplaceableStore::AwaitCopy(std::optional<Duration> given) const {
  const absl::Duration timeout = internal::Access::Resolve(*this, given);
  if (absl::Status s = CheckCall(); !s.ok()) return s;
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  if (is_attached_) return timeout;
  const MonoTime deadline = backend_.clock().Mono() + timeout;
  const MutexLock lock(mu_);
  while (!is_attached_ && expects_node_ && changed_.WaitUntil(mu_, deadline)) continue;
  const absl::Duration left = deadline - backend_.clock().Mono();
  if (is_attached_ && left > absl::ZeroDuration()) return left;
  if (!expects_node_) {
    return engine::WithReason(
        Reason::kNoQuorum,
        absl::UnavailableError("this node has no group at present; its status says why"));
  }
  return DataPresence::NotCaughtUp();
}

template <typename Read>
std::invoke_result_t<Read, Store&> ReplaceableStore::WithNode(Read read) const {
  if (absl::Status s = CheckCall(); !s.ok()) return s;
  const auto attached = node();
  if (absl::Status s = backend_.CheckReadable(); !s.ok()) return s;
  if (!attached) return DataPresence::NotCaughtUp();
  return read(*attached);
}

// --- Reads

absl::StatusOr<Value> ReplaceableStore::Get(OneString key, const ReadOptions& options) const {
  return WithNode([&](Store& inner) { return inner.Get(key, options); });
}

absl::StatusOr<FreshValue> ReplaceableStore::Get(OneString key, const Freshness& freshness,
                                                 const ReadOptions& options,
                                                 std::optional<Duration> timeout) const {
  const absl::StatusOr<absl::Duration> left = AwaitCopy(timeout);
  if (!left.ok()) return left.status();
  auto value = WithNode([&](Store& inner) { return inner.Get(key, freshness, options, *left); });
  // The node may have ended during the wait, or its lease.
  if (absl::Status s = backend_.CheckReadable(); !s.ok()) return s;
  return value;
}

absl::StatusOr<Values> ReplaceableStore::GetMany(Items<std::string_view> keys,
                                                 const ReadOptions& options) const {
  return WithNode([&](Store& inner) { return inner.GetMany(keys, options); });
}

absl::StatusOr<std::string> ReplaceableStore::GetRange(OneString key, uint64_t offset,
                                                       uint64_t length,
                                                       const ReadOptions& options) const {
  return WithNode([&](Store& inner) { return inner.GetRange(key, offset, length, options); });
}

absl::StatusOr<bool> ReplaceableStore::Exists(OneString key, const ReadOptions& options) const {
  return WithNode([&](Store& inner) { return inner.Exists(key, options); });
}

absl::StatusOr<KeyInfo> ReplaceableStore::Inspect(OneString key, const ReadOptions& options) const {
  return WithNode([&](Store& inner) { return inner.Inspect(key, options); });
}

absl::StatusOr<absl::Duration> ReplaceableStore::TimeToLive(OneString key,
                                                            const ReadOptions& options) const {
  return WithNode([&](Store& inner) { return inner.TimeToLive(key, options); });
}

absl::StatusOr<uint64_t> ReplaceableStore::KeyCount(const ReadOptions& options) const {
  return WithNode([&](Store& inner) { return inner.KeyCount(options); });
}

absl::Status ReplaceableStore::Scan(const ScanOptions& options, const PageVisitor& visit) const {
  return WithNode([&](Store& inner) { return inner.Scan(options, visit); });
}

// --- Writes

absl::Status ReplaceableStore::ExecuteCommand(const Command& command, Outcome& outcome) {
  const absl::StatusOr<absl::Duration> left = AwaitCopy(command.timeout);
  if (!left.ok()) return left.status();
  if (absl::Status s = CheckWrite(command); !s.ok()) return s;
  Command shortened = command;
  shortened.timeout = *left;
  return TakeOutcome(WithUnknownAsDeadlineExceeded(backend_.Execute(shortened)), outcome);
}

absl::StatusOr<Receipt> ReplaceableStore::Update(Items<KeyName> keys, Transaction::Body body,
                                                 const TransactOptions& options) {
  const absl::StatusOr<absl::Duration> left = AwaitCopy(options.timeout);
  if (!left.ok()) return left.status();
  TransactOptions shortened = options;
  shortened.timeout = *left;
  return WithNode([&](Store& inner) -> absl::StatusOr<Receipt> {
    absl::StatusOr<Receipt> receipt = inner.Update(keys, body, shortened);
    if (absl::Status s = backend_.WithoutEndOfNode(receipt.status()); !s.ok()) receipt = s;
    return WithUnknownAsDeadlineExceeded(std::move(receipt));
  });
}

Async& ReplaceableStore::async() { return *async_; }

// --- Subscriptions

absl::StatusOr<Subscription> ReplaceableStore::Watch(
    const WatchOptions& options, std::function<void(const ChangeBatch&)> callback) {
  if (absl::Status s = CheckCall(); !s.ok()) return s;
  return messages_.Watch(options, std::move(callback));
}

absl::StatusOr<Subscription> ReplaceableStore::Subscribe(
    OneString channel, std::function<void(std::string_view)> callback,
    std::function<void()> on_gap) {
  // Without a group the subscription begins all the same, and reports a gap once there is one.
  AwaitCopy({}).IgnoreError();
  if (absl::Status s = CheckCall(); !s.ok()) return s;
  bool has_caught_up = false;
  if (const auto attached = node()) {
    const Freshness current = Freshness::MaxStaleness(absl::ZeroDuration());
    has_caught_up = attached
                        ->Read(
                            current, [] {}, WatchOptions().timeout)
                        .ok();
  }
  return messages_.Subscribe({std::string(channel), std::move(callback), std::move(on_gap)},
                             has_caught_up);
}

Subscription ReplaceableStore::OnClose(std::function<void()> listener) {
  if (backend_.caches()->guard().refuses()) return {};
  return closing_.Subscribe(std::move(listener));
}

}  // namespace vigil
