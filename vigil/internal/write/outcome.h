// The encoding of an Outcome (vigil/operation.h), without its receipt. It is
// stored with a forwarded write (write_session.h), and sent to the node that
// forwarded it.
//
//   | results varint | each: flags u8, [integer], [real], [size], [expiry] |
//   | what follows u8 | the previous value, or the tuple |
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_OUTCOME_H_
#define VIGIL_INTERNAL_WRITE_OUTCOME_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/mutation/mutation.h"
#include "vigil/internal/command.h"
#include "vigil/internal/write/expiry.h"
#include "vigil/operation.h"

namespace vigil {

using internal::Outcome;

inline OperationResult ToOperationResult(const engine::MutationResult& result) {
  return {.applied = result.applied,
          .integer = result.integer,
          .real = result.real,
          .size = result.size,
          .expires_at = ToTime(result.expires_at)};
}
Outcome ToOutcome(absl::Span<const engine::MutationResult> results);

// What the caller of a command gets, when the wait for the Ack has ended with `receipt`.
// A pop returns its elements in any case, since it may yet be committed. A transaction that
// has popped fails like any other, because it may have written more.
absl::StatusOr<Outcome> Conclude(internal::Command::Kind kind,
                                 Outcome&& outcome,
                                 const absl::StatusOr<Receipt>& receipt);

// Encodes all but `first` and `receipt`.
std::string EncodeOutcome(const Outcome& outcome);
// kDataLoss: `bytes` is not an encoded outcome.
absl::StatusOr<Outcome> DecodeOutcome(std::string_view bytes);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_OUTCOME_H_
