// Helpers for writing a Batch that WriteCommands and Async share. Pure.
#ifndef VIGIL_INTERNAL_API_BATCH_WRITE_H_
#define VIGIL_INTERNAL_API_BATCH_WRITE_H_

#include <string_view>
#include <utility>

#include "engine/command/command.h"
#include "vigil/batch.h"
#include "vigil/items.h"

namespace vigil {

// Returns the command that writes `batch`. The command points into `batch`. If the batch is
// conditional on holding a lock (LockGuard::Fenced), the command waits for that lock's Ack as well
// as for options.ack.
// REQUIRES: options.ack is not Ack::kDefault.
internal::Command CommandOfBatch(const Batch& batch, WriteOptions options,
                                 absl::Duration default_timeout);

// Returns the batch that implements SetMany for `entries`.
Batch BatchOf(Items<std::pair<std::string_view, std::string_view>> entries,
              const SetManyOptions& options);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_API_BATCH_WRITE_H_
