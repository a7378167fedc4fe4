#include "vigil/internal/client/client_async.h"

#include <memory>
#include <utility>
#include <vector>

#include "vigil/internal/client/client_parts.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {
namespace {

struct PooledCall final : Cancellable {
  void Cancel(uint64_t) override { cancelled = true; }
  std::atomic<bool> cancelled{false};
};

}  // namespace

ClientAsync::ClientAsync(ClientParts& parts, Executor& callbacks, const Clock& clock,
                         Ack default_ack, absl::Duration default_timeout)
    : HookedAsync(default_ack, default_timeout),
      parts_(parts),
      clock_(clock),
      answers_([] { return AckProgress{}; }, no_disk_, &callbacks, clock,
               Options().max_async_operations) {}

template <typename Result>
AsyncOperation ClientAsync::Post(absl::Duration timeout, Call<Result> call, Done<Result> done,
                                 AckDelivery delivery) {
  auto permit = answers_.AcquirePermit(delivery);
  if (!permit.ok()) return OperationOf(permit.status());
  const auto state = std::make_shared<PooledCall>();
  const auto answer = answers_.Answering(*std::move(permit), std::move(done), delivery);
  const absl::Status posted = pool_.TryPost([=, this, begun = clock_.Mono(),
                                             call = std::move(call)]() mutable {
    // The call itself judges a time-out that is not positive.
    const bool waits = timeout > absl::ZeroDuration();
    const absl::Duration time_left = waits ? timeout - (clock_.Mono() - begun) : timeout;
    absl::StatusOr<Result> result;
    if (state->cancelled) {
      result = WaitCancelled();
    } else if (waits && time_left <= absl::ZeroDuration()) {
      result = absl::UnavailableError(
          "nothing was applied, because earlier calls have kept the client's threads busy for the "
          "whole time-out");
    } else {
      result = call(time_left, state->cancelled);
    }
    call = nullptr;  // Destroy the captures of `call` before the result is delivered.
    answer(std::move(result));
  });
  if (!posted.ok()) answer(posted);
  return OperationOf(state, 0);
}

AsyncOperation ClientAsync::Begin(const Command& command, Done<Outcome> done,
                                  AckDelivery delivery) {
  if (command.kind == Command::Kind::kRead) {
    return Post<Outcome>(
        parts_.default_timeout(),
        [this, copy = CopyCommand(command)](absl::Duration time_left, const auto&) {
          return parts_.Read(*copy, time_left);
        },
        std::move(done), delivery);
  }
  auto permit = answers_.AcquirePermit(delivery);
  if (!permit.ok()) return OperationOf(permit.status());
  return parts_.BeginWrite(command,
                           answers_.Answering(*std::move(permit), std::move(done), delivery));
}

std::shared_ptr<CacheService> ClientAsync::caches() const { return parts_.caches(); }

AsyncOperation ClientAsync::Await(const CallStep& step, Done<bool> done, AckDelivery delivery) {
  auto permit = answers_.AcquirePermit(delivery);
  if (!permit.ok()) return OperationOf(permit.status());
  return OperationOf(parts_.waits(),
                     parts_.waits()->Begin(
                         step, answers_.Answering(*std::move(permit), std::move(done), delivery)));
}

AsyncOperation ClientAsync::BeginSubscribe(SubscribeRequest request, Done<Subscription> done) {
  return Post<Subscription>(
      parts_.default_timeout(),
      [this, request = std::move(request)](absl::Duration, const auto&) {
        return subscribe(request, /*has_caught_up=*/false);
      },
      std::move(done), AckDelivery::kPosted);
}

AsyncOperation ClientAsync::BeginUpdate(Items<KeyName> keys, Body body,
                                        const TransactOptions& options, Done<Receipt> done) {
  std::vector<admin::NamedKey> names;
  for (const KeyName& key : keys) names.push_back({std::string(key.name), key.database});
  auto update = [this, names, options, body = std::make_shared<Body>(std::move(body))](
                    absl::Duration time_left,
                    const std::atomic<bool>& cancelled) -> absl::StatusOr<Receipt> {
    if (!*body) return absl::InvalidArgumentError("the body is empty");
    std::vector<KeyName> declared;
    for (const auto& [name, database] : names) declared.push_back({name, {database}});
    TransactOptions shortened = options;
    shortened.timeout = time_left;
    return parts_.Update(
        declared,
        [&](Transaction& t) { return cancelled ? WaitCancelled() : RunCatching(*body, t); },
        shortened);
  };
  return Post<Receipt>(internal::Resolve(options.timeout, parts_.default_timeout()),
                       std::move(update), std::move(done), AckDelivery::kPosted);
}

}  // namespace vigil
