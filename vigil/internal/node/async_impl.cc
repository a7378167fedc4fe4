#include "vigil/internal/node/async_impl.h"

#include "absl/status/status.h"

namespace vigil {
namespace {

// Returns a copyable callback that passes its result to `done` on the callback thread,
// which releases the permit.
template <typename Result>
auto Answering(std::shared_ptr<AckWaiter> acks,
               absl::AnyInvocable<void(Result)> done) {
  return [acks = std::move(acks), shared = std::make_shared<decltype(done)>(
                                      std::move(done))](Result result) {
    acks->AnswerWith(std::move(*shared), std::move(result));
  };
}

}  // namespace

void AsyncOperation::Cancel() const {
  const auto waits = waits_.lock();
  if (waits != nullptr && !waits->forked()) waits->Cancel(number_);
}

AsyncOperation AsyncImpl::GetOrLoad(std::string_view key, Loader loader,
                                    const LoadOptions& options,
                                    Done<std::string> done) {
  if (absl::Status permit = commands_.AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  return {loads_, loads_->Begin(key, std::move(loader), options,
                                Answering(commands_.acks(), std::move(done)))};
}

AsyncOperation AsyncImpl::Read(const Freshness& freshness,
                               std::function<void()> read, Duration timeout,
                               Done<ReadPoint> done) {
  if (absl::Status permit = commands_.AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  return {reader_,
          reader_->Begin(freshness, std::move(read), timeout,
                         Answering(commands_.acks(), std::move(done)))};
}

}  // namespace vigil
