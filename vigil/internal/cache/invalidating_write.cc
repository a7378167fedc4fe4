#include "vigil/internal/cache/invalidating_write.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/base/reason.h"

namespace vigil {

InvalidatingWrite::~InvalidatingWrite() {
  if (has_ended_) return;
  CatchBadAlloc([this] { service_->EndInvalidation(invalidation_, absl::CancelledError("")); });
}

absl::StatusOr<Receipt> InvalidatingWrite::End(const absl::StatusOr<Outcome>& outcome) {
  service_->EndInvalidation(invalidation_, outcome);
  has_ended_ = true;
  if (outcome.ok()) return outcome->receipt;
  const absl::Status& cause = outcome.status();
  absl::Status error(cause.code(),
                     absl::StrCat("the group has not confirmed the write (", cause.message(),
                                  "). The old value is invalid in this process, which tells the "
                                  "others as soon as it can, unless it ends first"));
  cause.ForEachPayload(
      [&](absl::string_view name, const absl::Cord& payload) { error.SetPayload(name, payload); });
  return engine::WithUnknownOutcome(std::move(error));
}

}  // namespace vigil
