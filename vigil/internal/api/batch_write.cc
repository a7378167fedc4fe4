#include "vigil/internal/api/batch_write.h"

namespace vigil {

internal::Command CommandOfBatch(const Batch& batch, WriteOptions options,
                                 absl::Duration default_timeout) {
  options.ack = internal::AckForBoth(options.ack, internal::Access::FenceAck(batch));
  return internal::Access::CommandOf(batch, options, default_timeout);
}

absl::StatusOr<BatchResult> BatchDecoder::operator()(const internal::Outcome& outcome) const {
  absl::StatusOr<BatchResult> batch(internal::kInPlace);
  auto decoder = decoders_.begin();
  for (internal::TupleReader in(outcome.tuple.view()); !in.done();) {
    if (decoder != decoders_.end() && decoder->first == batch->results.size()) {
      (decoder++)->second(in.String(), batch->results.emplace_back());
    } else {
      internal::TupleReader(in.String()).Read(batch->results.emplace_back());
    }
  }
  batch->receipt = outcome.receipt;
  return batch;
}

Batch BatchOf(Items<std::pair<std::string_view, std::string_view>> entries,
              const SetManyOptions& options) {
  Batch batch;
  for (const auto& [key, value] : entries)
    batch.Set(key, value, {.ttl = options.ttl, .database = options.database});
  return batch;
}

}  // namespace vigil
