// What the writes of a batch have in common in WriteCommands and in Async. Pure.
#ifndef VIGIL_INTERNAL_API_BATCH_WRITE_H_
#define VIGIL_INTERNAL_API_BATCH_WRITE_H_

#include <string_view>
#include <utility>

#include "engine/command/command.h"
#include "vigil/batch.h"
#include "vigil/items.h"

namespace vigil {

// Returns the command that writes `batch`, and refers to it. A batch of LockGuard::Fenced
// waits for the Ack of its lock, too. REQUIRES: options.ack is resolved.
internal::Command CommandOfBatch(const Batch& batch, WriteOptions options);

// Returns the batch of a SetMany.
Batch BatchOf(Items<std::pair<std::string_view, std::string_view>> entries,
              const SetManyOptions& options);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_API_BATCH_WRITE_H_
