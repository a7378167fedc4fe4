#include "vigil/internal/api/batch_write.h"

#include "vigil/internal/access.h"

namespace vigil {

internal::Command CommandOfBatch(const Batch& batch, WriteOptions options,
                                 absl::Duration default_timeout) {
  options.ack = internal::AckForBoth(options.ack, internal::Access::FenceAck(batch));
  return internal::Access::CommandOf(batch, options, default_timeout);
}

Batch BatchOf(Items<std::pair<std::string_view, std::string_view>> entries,
              const SetManyOptions& options) {
  Batch batch;
  for (const auto& [key, value] : entries)
    batch.Set(key, value, {.ttl = options.ttl, .database = options.database});
  return batch;
}

}  // namespace vigil
