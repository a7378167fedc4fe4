#include "vigil/internal/node/async_impl.h"

#include "absl/status/status.h"
#include "vigil/internal/write/turn_waiter.h"

namespace vigil {

AsyncOperation AsyncImpl::Await(const CallStep& step, Done<bool> done,
                                AckDelivery delivery) {
  AckWaiter& acks = *commands_.acks();
  if (absl::Status permit = acks.AcquirePermit(delivery); !permit.ok())
    return AsyncOperation(std::move(permit));
  const bool is_pause = step.kind == CallStep::kPause;
  return {commands_.turns(),
          commands_.turns()->Begin(is_pause ? Command{} : *step.command,
                                   {step.since, step.until, is_pause},
                                   acks.Answering(std::move(done), delivery))};
}

AsyncOperation AsyncImpl::GetOrLoad(std::string_view key, Loader loader,
                                    const LoadOptions& options,
                                    Done<std::string> done) {
  if (absl::Status permit = commands_.acks()->AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  return {loads_, loads_->Begin(key, std::move(loader), options,
                                commands_.acks()->Answering(std::move(done)))};
}

AsyncOperation AsyncImpl::Read(const Freshness& freshness,
                               std::function<void()> read, Duration timeout,
                               Done<ReadPoint> done) {
  if (absl::Status permit = commands_.acks()->AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  return {reader_,
          reader_->Begin(freshness, std::move(read), timeout,
                         commands_.acks()->Answering(std::move(done)))};
}

}  // namespace vigil
