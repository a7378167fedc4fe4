// Wraps a command in a Deferred, which runs the command asynchronously when it is started.
#ifndef VIGIL_INTERNAL_API_DEFERRED_H_
#define VIGIL_INTERNAL_API_DEFERRED_H_

#include <utility>

#include "absl/status/statusor.h"
#include "vigil/async.h"
#include "vigil/internal/steps.h"

namespace vigil {

template <typename T>
absl::StatusOr<T> DecodeAs(const internal::Outcome& outcome) {
  return outcome.AsStatusOr<T>();
}

// `decode` converts the outcome of the command to the result of its call.
template <typename T, typename Decoder = absl::StatusOr<T> (*)(const internal::Outcome&)>
Deferred<T> Defer(Async& async, const internal::Command& command, Decoder decode = DecodeAs<T>) {
  return [&hooks = Hooks(async), copy = CopyCommand(command), decode](Done<T> done) {
    if (!done) return hooks.Call(*copy, nullptr);
    return hooks.Call(*copy, [decode, done = std::move(done)](
                                 const absl::StatusOr<internal::Outcome>& outcome) mutable {
      done(outcome.ok() ? decode(*outcome) : outcome.status());
    });
  };
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_API_DEFERRED_H_
