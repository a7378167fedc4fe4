#include "vigil/internal/cache/invalidating_write.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/base/reason.h"

namespace vigil {

Ack AckOfCacheWrite(Ack ack) { return IsQuorum(ack) ? internal::WithInSync(ack) : ack; }

InvalidatingWrite::InvalidatingWrite(const CacheRef& ref, std::string_view key, SharedEntry value)
    : service_(ref.service),
      cache_(ref.cache),
      invalidation_(service_->BeginInvalidation(*cache_, std::string(key), value != nullptr)) {
  if (value == nullptr) return;
  service_->WithBackend([&](CacheBackend& backend) {
    const std::optional<LogEnd> end = backend.log_end();
    if (!end) return;
    value_ = {.cache = cache_.get(),
              .stamp = {*end, invalidation_.sequence},
              .entry = std::move(value),
              .loaded_at = backend.clock().Mono()};
  });
}

InvalidatingWrite::~InvalidatingWrite() {
  if (has_ended_) return;
  CatchBadAlloc([this] { End(absl::CancelledError("")).IgnoreError(); });
}

absl::StatusOr<Receipt> InvalidatingWrite::End(const absl::StatusOr<Outcome>& outcome) {
  service_->EndInvalidation(invalidation_, outcome);
  has_ended_ = true;
  if (outcome.ok()) {
    // A node that is still copying its group's data cannot read the value from them.
    if (!value_.stamp.end.epoch) KeepValue();
    return outcome->receipt;
  }
  const absl::Status& cause = outcome.status();
  if (absl::Status s = service_->AppendToJournal(invalidation_); !s.ok())
    return engine::WithUnknownOutcome(std::move(s));
  if (absl::IsUnavailable(cause) || absl::IsDeadlineExceeded(cause)) KeepValue();
  absl::Status error(cause.code(),
                     absl::StrCat("the group has not confirmed the write (", cause.message(),
                                  "). The old value is invalid in this process, which tells the "
                                  "others as soon as it can, unless it ends first"));
  cause.ForEachPayload(
      [&](absl::string_view name, const absl::Cord& payload) { error.SetPayload(name, payload); });
  return engine::WithUnknownOutcome(std::move(error));
}

void InvalidatingWrite::KeepValue() {
  if (value_.entry == nullptr) return;
  value_.key = invalidation_.key;
  service_->WithBackend([&](CacheBackend& backend) {
    const CacheLimits limits = backend.limits();
    service_->WithCore([&](CacheCore& core) { core.KeepValueOfSet(std::move(value_), limits); });
  });
}

}  // namespace vigil
