// ClientAsync: implements Client::async(). Writes and waits do not occupy a thread. Reads and
// transactions run as blocking calls on a small thread pool.
//
// Thread-safety: thread-safe. Lifetime: owned by the ClientParts passed to the constructor.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_ASYNC_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_ASYNC_H_

#include <functional>
#include <string>

#include "engine/concurrency/executor.h"
#include "engine/concurrency/signal.h"
#include "vigil/internal/steps.h"
#include "vigil/internal/write/ack_waiter.h"
#include "vigil/internal/write/command.h"

namespace vigil {

class ClientParts;

class ClientAsync final : public HookedAsync {
 public:
  ClientAsync(ClientParts& parts, Executor& callbacks, const Clock& clock, Ack default_ack,
              absl::Duration default_timeout);

  AsyncOperation Begin(const Command& command, Done<Outcome> done, AckDelivery delivery) override;
  AsyncOperation Await(const CallStep& step, Done<bool> done, AckDelivery delivery) override;
  AsyncOperation BeginUpdate(Items<KeyName> keys, Body body, const TransactOptions& options,
                             Done<Receipt> done) override;
  absl::StatusOr<Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) override {
    auto permit = answers_.AcquirePermit();
    if (!permit.ok()) return permit.status();
    return Answer(answers_.Answering(*std::move(permit), std::move(done)));
  }
  std::shared_ptr<CacheService> caches() const override;
  AsyncOperation BeginRead(const Freshness&, std::function<void()>, Duration,
                           Done<ReadPoint>) override {
    return OnlyOnANode();
  }
  AsyncOperation BeginSubscribe(SubscribeRequest request, Done<Subscription> done) override;

  // Runs a blocking task on the thread pool. Returns the errors of Executor::TryPost.
  absl::Status RunOnPool(std::function<void()> task) { return pool_.TryPost(std::move(task)); }

  // Returns when every call has been answered. REQUIRES: ClientParts::Close() has been called.
  void Stop() { answers_.Stop(); }
  bool idle() const { return answers_.outstanding() == 0; }

 private:
  static AsyncOperation OnlyOnANode() {
    return OperationOf(absl::UnimplementedError(
        "a client has this call only in its blocking form; a node has both"));
  }
  // `cancelled` becomes true when the operation is cancelled.
  template <typename Result>
  using Call = std::function<absl::StatusOr<Result>(absl::Duration time_left,
                                                    const std::atomic<bool>& cancelled)>;
  // Runs `call` on the thread pool, and passes its result to `done`. The wait for a thread counts
  // towards `timeout`.
  template <typename Result>
  AsyncOperation Post(absl::Duration timeout, Call<Result> call, Done<Result> done,
                      AckDelivery delivery);

  ClientParts& parts_;
  const Clock& clock_;
  Signal no_disk_;
  AckWaiter answers_;
  Executor pool_{{.thread = "vigil-call", .threads_max = 8}};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_ASYNC_H_
