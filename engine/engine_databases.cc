// Writes to whole databases. All shards are locked, but only to append and
// apply one small record.
#include <utility>

#include "engine/engine_impl.h"

namespace vigil::engine {

template <typename Effects>
absl::StatusOr<uint64_t> Engine::Impl::WriteOwn(MonoTime deadline,
                                                DedupEntry* dedup,
                                                Effects effects) {
  // Wait before taking the locks: whoever holds them must not wait.
  if (absl::Status s = log.Admit(deadline); !s.ok()) return s;
  const auto written = data.WriteMany(
      data.AllShards(), [&](auto at) -> absl::StatusOr<uint64_t> {
        std::string value = effects(at);
        if (dedup != nullptr) {
          const uint64_t hash = data.Hash(kOwnDatabase, dedup->key);
          absl::Status s = dedup->check(
              StateOf(at(ShardOf(hash, data.shards()))
                          .Find(hash, kOwnDatabase, dedup->key, clock.Wall())));
          if (!s.ok()) return s;
          AddDedupEntry(*dedup, dedup->value(absl::OkStatus(), {}), value);
        }
        RecordView record{.type = RecordType::kBatch, .value = value};
        record.index = log.Append(record, dedup == nullptr ? 0 : dedup->gate);
        if (record.index == 0) return NotMaster();
        data.ApplyLocked(record, at);
        return record.index;
      });
  if (!written.ok()) return written;
  if (dedup != nullptr) dedup->index = *written;
  log.Announce();
  return written;
}

absl::StatusOr<uint64_t> Engine::Flush(absl::Span<const int> databases,
                                       MonoTime deadline, DedupEntry* dedup) {
  const OperationTimer timer(impl_->stats, impl_->clock, OperationKind::kFlush,
                             0, {});
  return impl_->WriteOwn(deadline, dedup, [&](const auto& at) {
    std::string effects;
    for (const int database : databases) {
      AppendEffect({.type = RecordType::kSet,
                    .key = FlushKey(at.Physical(database)),
                    .database = kOwnDatabase},
                   effects);
    }
    return effects;
  });
}

absl::StatusOr<uint64_t> Engine::SwapDatabases(int a, int b, MonoTime deadline,
                                               DedupEntry* dedup) {
  const OperationTimer timer(impl_->stats, impl_->clock, OperationKind::kSwap,
                             0, {});
  return impl_->WriteOwn(deadline, dedup, [&](const auto& at) {
    std::string map = at.MapBytes();
    std::swap(map[static_cast<size_t>(a)], map[static_cast<size_t>(b)]);
    std::string effects;
    AppendEffect({.type = RecordType::kSet,
                  .key = kMapKey,
                  .value = map,
                  .database = kOwnDatabase},
                 effects);
    return effects;
  });
}

}  // namespace vigil::engine
