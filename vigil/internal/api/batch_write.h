// Helpers for writing a Batch that WriteCommands and Async share. Pure.
#ifndef VIGIL_INTERNAL_API_BATCH_WRITE_H_
#define VIGIL_INTERNAL_API_BATCH_WRITE_H_

#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/command/command.h"
#include "vigil/batch.h"
#include "vigil/internal/access.h"
#include "vigil/items.h"

namespace vigil {

// Returns the command that writes `batch`. The command points into `batch`. If the batch is
// conditional on holding a lock (LockGuard::Fenced), the command waits for that lock's Ack as well
// as for options.ack.
// REQUIRES: options.ack is not Ack::kDefault.
internal::Command CommandOfBatch(const Batch& batch, WriteOptions options,
                                 absl::Duration default_timeout);

// Decodes the outcome of a batch. A BatchDecoder may outlive its batch.
class BatchDecoder {
 public:
  explicit BatchDecoder(const Batch& batch) : decoders_(internal::Access::Decoders(batch)) {}
  absl::StatusOr<BatchResult> operator()(const internal::Outcome& outcome) const;

 private:
  std::vector<std::pair<size_t, void (*)(std::string_view, OperationResult&)>> decoders_;
};

// Returns the batch that implements SetMany for `entries`.
Batch BatchOf(Items<std::pair<std::string_view, std::string_view>> entries,
              const SetManyOptions& options);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_API_BATCH_WRITE_H_
