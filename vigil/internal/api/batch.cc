#include "vigil/batch.h"

#include "engine/command/duration_check.h"
#include "vigil/internal/access.h"

namespace vigil {
namespace {

Batch& AddTo(Batch& batch, internal::Request&& request) {
  return internal::Access::Add(batch, request.command());
}

}  // namespace

Batch& Batch::Set(OneString key, OneString value, const BatchSetOptions& options) {
  return AddTo(*this, internal::SetRequest(key, value,
                                           {.ttl = options.ttl,
                                            .expires_at = options.expires_at,
                                            .keep_ttl = options.keep_ttl,
                                            .when = options.when,
                                            .if_version = options.if_version,
                                            .database = options.database}));
}

Batch& Batch::Delete(OneString key, const BatchCondition& condition) {
  return AddTo(*this, internal::DeleteRequest(key, {.if_version = condition.if_version,
                                                    .database = condition.database}));
}

Batch& Batch::Increment(OneString key, int64_t delta, const BatchIncrementOptions& options) {
  return AddTo(*this, internal::IncrementRequest(
                          key, delta,
                          {.ttl = options.ttl, .max = options.max, .database = options.database}));
}

Batch& Batch::IncrementFloat(OneString key, double delta, const KeyOptions& options) {
  return AddTo(*this, internal::IncrementFloatRequest(key, delta, {.database = options.database}));
}

Batch& Batch::Append(OneString key, OneString value, const KeyOptions& options) {
  return AddTo(*this, internal::AppendRequest(key, value, {.database = options.database}));
}

Batch& Batch::SetRange(OneString key, uint64_t offset, OneString value, const KeyOptions& options) {
  return AddTo(*this,
               internal::SetRangeRequest(key, offset, value, {.database = options.database}));
}

Batch& Batch::Rename(OneString key, OneString new_key, const BatchRenameOptions& options) {
  return AddTo(*this, internal::RenameRequest(key, new_key,
                                              {.only_if_absent = options.only_if_absent,
                                               .database = options.database}));
}

Batch& Batch::Expire(OneString key, Duration ttl, const BatchCondition& condition) {
  refusal_.Update(internal::CheckDuration("ttl", ttl));
  return AddTo(*this, internal::ExpireRequest(
                          key, ttl, absl::InfiniteFuture(),
                          {.if_version = condition.if_version, .database = condition.database}));
}

Batch& Batch::ExpireAt(OneString key, absl::Time at, const BatchCondition& condition) {
  return AddTo(*this, internal::ExpireRequest(
                          key, absl::InfiniteDuration(), at,
                          {.if_version = condition.if_version, .database = condition.database}));
}

Batch& Batch::Persist(OneString key, const KeyOptions& options) {
  return AddTo(*this, internal::PersistRequest(key, {.database = options.database}));
}

Batch& Batch::Publish(OneString channel, OneString message) {
  return AddTo(*this, internal::PublishRequest(channel, message, {}));
}

Batch& Batch::Check(OneString key, Version version, const KeyOptions& options) {
  return AddTo(*this, internal::CheckRequest({key, options}, When::kAlways, version));
}

Batch& Batch::CheckExists(OneString key, const KeyOptions& options) {
  return AddTo(*this, internal::CheckRequest({key, options}, When::kIfPresent, {}));
}

Batch& Batch::CheckAbsent(OneString key, const KeyOptions& options) {
  return AddTo(*this, internal::CheckRequest({key, options}, When::kIfAbsent, {}));
}

}  // namespace vigil
