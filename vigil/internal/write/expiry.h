// Converts expiry times and values between the application's types and the
// engine's.
#ifndef VIGIL_INTERNAL_WRITE_EXPIRY_H_
#define VIGIL_INTERNAL_WRITE_EXPIRY_H_

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/record/entry.h"
#include "vigil/operation.h"

namespace vigil {

// Returns when a key expires, given its `ttl` or `expires_at` (infinite: not
// set). Zero means never. The time is rounded up, so that every key lives at
// least a millisecond. kInvalidArgument: `ttl` is zero or less, or more than
// one of `ttl`, `expires_at` and `keep` is set.
// `now` is only called for a `ttl`.
absl::StatusOr<WallTime> ExpiryOf(absl::Duration ttl, absl::Time expires_at,
                                  bool keep, absl::FunctionRef<WallTime()> now);

Value ToValue(engine::Entry&& entry);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_EXPIRY_H_
