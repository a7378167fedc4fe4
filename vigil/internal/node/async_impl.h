// AsyncImpl: implements Async for a node. Writes go to the CommandExecutor. Fresh reads and cache
// reads also take a permit from the CommandExecutor's AckWaiter, which limits the number of
// outstanding operations and delivers their results.
//
// Thread-safe. Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_NODE_ASYNC_IMPL_H_
#define VIGIL_INTERNAL_NODE_ASYNC_IMPL_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "vigil/async.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/node/transactions.h"
#include "vigil/internal/read/fresh_reader.h"
#include "vigil/internal/write/turn_waiter.h"

namespace vigil {

class AsyncImpl final : public HookedAsync {
 public:
  AsyncImpl(CommandExecutor& commands, std::shared_ptr<FreshReader> reader,
            Transactions& transactions, std::shared_ptr<CacheService> caches, std::string name = {})
      : HookedAsync(commands.default_ack(), commands.default_timeout()),
        commands_(commands),
        reader_(std::move(reader)),
        transactions_(transactions),
        caches_(std::move(caches)),
        name_(std::move(name)) {}

  AsyncOperation Begin(const Command& command, Done<Outcome> done, AckDelivery delivery) override {
    return commands_.Begin(command, std::move(done), delivery);
  }

  AsyncOperation Await(const CallStep& step, Done<bool> done, AckDelivery delivery) override {
    AckWaiter& acks = *commands_.acks();
    auto permit = acks.AcquirePermit(delivery);
    if (!permit.ok()) return OperationOf(permit.status());
    const bool is_pause = step.kind == CallStep::kPause;
    return OperationOf(commands_.turns(),
                       commands_.turns()->Begin(
                           is_pause ? Command{} : *step.command, {step.since, step.until, is_pause},
                           acks.Answering(*std::move(permit), std::move(done), delivery)));
  }

  std::string name() const override { return name_; }
  AsyncOperation BeginUpdate(Items<KeyName> keys, Body body, const TransactOptions& options,
                             Done<Receipt> done) override {
    return transactions_.Begin(*this, keys, std::move(body), options, std::move(done));
  }

  absl::StatusOr<Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) override {
    auto permit = commands_.acks()->AcquirePermit();
    if (!permit.ok()) return permit.status();
    return Answer(commands_.acks()->Answering(*std::move(permit), std::move(done)));
  }
  std::shared_ptr<CacheService> caches() const override { return caches_; }

  AsyncOperation BeginRead(const Freshness& freshness, std::function<void()> read, Duration timeout,
                           Done<ReadPoint> done) override {
    auto permit = commands_.acks()->AcquirePermit();
    if (!permit.ok()) return OperationOf(permit.status());
    return OperationOf(
        reader_, reader_->Begin(freshness, std::move(read), timeout,
                                commands_.acks()->Answering(*std::move(permit), std::move(done))));
  }

 private:
  CommandExecutor& commands_;
  const std::shared_ptr<FreshReader> reader_;
  Transactions& transactions_;
  const std::shared_ptr<CacheService> caches_;
  const std::string name_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_ASYNC_IMPL_H_
