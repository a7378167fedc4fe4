#include "vigil/async.h"

#include <vector>

#include "engine/command/duration_check.h"
#include "vigil/internal/access.h"
#include "vigil/internal/api/batch_write.h"
#include "vigil/internal/api/deferred.h"
#include "vigil/internal/hooks.h"

namespace vigil {
namespace {

// Lets a Deferred, which must be copyable, hold the move-only body of a transaction. Moves
// `function` into a shared_ptr, and returns a copyable lambda. Each call of that lambda yields a
// new Function that forwards to the shared `function`.
template <typename Function>
auto Sharing(Function function) {
  return [shared = std::make_shared<Function>(std::move(function))]() -> Function {
    if (!*shared) return nullptr;
    return
        [shared](auto&& argument) { return (*shared)(std::forward<decltype(argument)>(argument)); };
  };
}

}  // namespace

Deferred<Value> Async::Get(OneString key, const ReadOptions& options) {
  return Defer<Value>(*this, {.kind = internal::Command::Kind::kRead,
                              .rule = "string.get",
                              .key = {key, {options.database}}});
}

Deferred<SetResult> Async::Set(OneString key, OneString value, const SetOptions& options) {
  return Defer<SetResult>(
      *this, internal::SetRequest(key, value, options, Hooks(*this).default_timeout()).command());
}

Deferred<DeleteResult> Async::Delete(OneString key, const DeleteOptions& options) {
  return Defer<DeleteResult>(
      *this, internal::DeleteRequest(key, options, Hooks(*this).default_timeout()).command());
}

Deferred<DeleteManyResult> Async::DeleteMany(Items<std::string_view> keys,
                                             const WriteOptions& options) {
  return Defer<DeleteManyResult>(
      *this, internal::DeleteManyRequest(keys, options, Hooks(*this).default_timeout()).command());
}

Deferred<IncrementResult> Async::Increment(OneString key, int64_t delta,
                                           const IncrementOptions& options) {
  return Defer<IncrementResult>(
      *this,
      internal::IncrementRequest(key, delta, options, Hooks(*this).default_timeout()).command());
}

Deferred<IncrementFloatResult> Async::IncrementFloat(OneString key, double delta,
                                                     const WriteOptions& options) {
  return Defer<IncrementFloatResult>(
      *this, internal::IncrementFloatRequest(key, delta, options, Hooks(*this).default_timeout())
                 .command());
}

Deferred<SizeResult> Async::Append(OneString key, OneString value, const WriteOptions& options) {
  return Defer<SizeResult>(
      *this,
      internal::AppendRequest(key, value, options, Hooks(*this).default_timeout()).command());
}

Deferred<SizeResult> Async::SetRange(OneString key, uint64_t offset, OneString value,
                                     const WriteOptions& options) {
  return Defer<SizeResult>(
      *this, internal::SetRangeRequest(key, offset, value, options, Hooks(*this).default_timeout())
                 .command());
}

Deferred<ChangeResult> Async::Rename(OneString key, OneString new_key,
                                     const RenameOptions& options) {
  return Defer<ChangeResult>(
      *this,
      internal::RenameRequest(key, new_key, options, Hooks(*this).default_timeout()).command());
}

Deferred<ChangeResult> Async::Expire(OneString key, Duration ttl, const ExpireOptions& options) {
  internal::Request request = internal::ExpireRequest(key, ttl, absl::InfiniteFuture(), options,
                                                      Hooks(*this).default_timeout());
  internal::RefuseIfNaN(ttl, request.command());
  return Defer<ChangeResult>(*this, request.command());
}

Deferred<ChangeResult> Async::ExpireAt(OneString key, absl::Time at, const ExpireOptions& options) {
  return Defer<ChangeResult>(*this, internal::ExpireRequest(key, absl::InfiniteDuration(), at,
                                                            options, Hooks(*this).default_timeout())
                                        .command());
}

Deferred<ChangeResult> Async::Persist(OneString key, const WriteOptions& options) {
  return Defer<ChangeResult>(
      *this, internal::PersistRequest(key, options, Hooks(*this).default_timeout()).command());
}

Deferred<Receipt> Async::Publish(OneString channel, OneString message,
                                 const WriteOptions& options) {
  return Defer<Receipt>(
      *this, internal::PublishRequest(channel, message, options, Hooks(*this).default_timeout())
                 .command());
}

Deferred<CallResult> Async::Call(OneString name, Items<KeyName> keys, OneString argument,
                                 const CallOptions& options) {
  return Defer<CallResult>(*this, internal::CallRequest(name, keys, argument, options, {},
                                                        Hooks(*this).default_timeout())
                                      .command());
}

Deferred<Receipt> Async::FlushDatabase(const WriteOptions& options) {
  return Defer<Receipt>(
      *this,
      internal::FlushRequest(/*all=*/false, options, Hooks(*this).default_timeout()).command());
}

Deferred<Receipt> Async::FlushAll(const WriteOptions& options) {
  return Defer<Receipt>(
      *this,
      internal::FlushRequest(/*all=*/true, options, Hooks(*this).default_timeout()).command());
}

Deferred<Receipt> Async::SwapDatabases(int a, int b, const WriteOptions& options) {
  return Defer<Receipt>(
      *this, internal::SwapRequest(a, b, options, Hooks(*this).default_timeout()).command());
}

Deferred<Receipt> Async::Wait(const LogPosition& write, Ack ack, std::optional<Duration> timeout) {
  return Defer<Receipt>(
      *this,
      internal::WaitRequest(write, ack, internal::Resolve(timeout, Hooks(*this).default_timeout()))
          .command());
}

Deferred<Receipt> Async::SetMany(Items<std::pair<std::string_view, std::string_view>> entries,
                                 const SetManyOptions& options) {
  return Defer<Receipt>(
      *this, internal::Access::CommandOf(BatchOf(entries, options), {options.ack, options.timeout},
                                         Hooks(*this).default_timeout()));
}

Deferred<BatchResult> Async::Write(const Batch& batch, const WriteOptions& given) {
  if (const absl::Status& refusal = internal::Access::Refusal(batch); !refusal.ok())
    return [refusal](Done<BatchResult>) { return OperationOf(refusal); };
  WriteOptions options = given;
  options.ack = Hooks(*this).Resolve(given.ack);
  return Defer<BatchResult>(*this, CommandOfBatch(batch, options, Hooks(*this).default_timeout()),
                            BatchDecoder(batch));
}

Deferred<Receipt> Async::Update(Items<KeyName> keys, Body body, const TransactOptions& options) {
  std::vector<std::pair<std::string, int>> copies;
  for (const KeyName& key : keys) copies.emplace_back(key.name, key.database);
  return [this, copies = std::move(copies), new_body = Sharing(std::move(body)),
          options](Done<Receipt> done) {
    std::vector<KeyName> names;
    for (const auto& [name, database] : copies) names.push_back({name, {database}});
    return Hooks(*this).BeginUpdate(names, new_body(), options, std::move(done));
  };
}

Deferred<ReadPoint> Async::Read(const Freshness& freshness, std::function<void()> read,
                                std::optional<Duration> given) {
  const absl::Duration timeout = internal::Resolve(given, Hooks(*this).default_timeout());
  return [this, freshness, read = std::move(read), timeout](Done<ReadPoint> done) {
    if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok())
      return OperationOf(s);
    if (absl::Status s = internal::CheckDuration("max_staleness", freshness.max_staleness); !s.ok())
      return OperationOf(s);
    return Hooks(*this).BeginRead(freshness, read, timeout, std::move(done));
  };
}

Deferred<Subscription> Async::Subscribe(OneString channel,
                                        std::function<void(std::string_view)> callback,
                                        std::function<void()> on_gap) {
  return [this, request = SubscribeRequest{std::string(channel), std::move(callback),
                                           std::move(on_gap)}](Done<Subscription> done) {
    return Hooks(*this).BeginSubscribe(request, std::move(done));
  };
}

Deferred<CallResult> CallAt(Async& async, const LogPosition& read_at, std::string_view name,
                            Items<KeyName> keys, std::string_view argument,
                            const CallOptions& options) {
  return Defer<CallResult>(async, internal::CallRequest(name, keys, argument, options, read_at,
                                                        Hooks(async).default_timeout())
                                      .command());
}

}  // namespace vigil
