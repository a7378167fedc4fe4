// SourceStream: an endless stream of commands for an external replica to follow, as it follows a
// Redis. The data are a function of the offset, so a command that is skipped or applied twice
// shows.
//
// It repeats: a flush, an import while the store is loading, further writes, and a promotion.
// Each write appends its offset to a key. Every other key has expired long ago.
#ifndef VIGIL_TESTS_SUPPORT_SOURCE_STREAM_H_
#define VIGIL_TESTS_SUPPORT_SOURCE_STREAM_H_

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "engine/engine.h"
#include "engine/transaction/transaction.h"
#include "tests/support/mutation.h"

namespace vigil::engine {

class SourceStream {
 public:
  static ExternalReplicaPhase PhaseAt(uint64_t offset) {
    if (offset % kPeriod == 0) return ExternalReplicaPhase::kOff;
    return offset % kPeriod <= kKeys ? ExternalReplicaPhase::kLoading
                                     : ExternalReplicaPhase::kFollowing;
  }

  // Applies the command after the stored offset. Returns the index of its record.
  static absl::StatusOr<uint64_t> Advance(Engine& engine, uint64_t gate = 0) {
    const auto apply = [](Transaction* t) {
      const uint64_t offset = OffsetIn(*t) + 1;
      const std::string key = absl::StrCat(offset % kKeys), value = absl::StrCat(offset, ";");
      Mutation write{.kind = Mutation::Kind::kAppend, .key = key, .value = value};
      write.database = kDatabase;
      if (PhaseAt(offset) == ExternalReplicaPhase::kLoading) {
        write.kind = Mutation::Kind::kSet;
        if (Expires(offset % kKeys)) write.expires_at = {1};
      }
      absl::Status status = offset % kPeriod == 1 ? Flush(*t, {kDatabase}) : absl::OkStatus();
      status.Update(Mutate(*t, write).status());
      status.Update(t->SetExternalReplica({PhaseAt(offset), absl::StrCat(offset)}));
      return status;
    };
    return engine.Transact({.all_keys = true, .gate = gate, .from_source = true}, apply,
                           MonoTime{});
  }

  struct Copy {
    uint64_t offset = 0;
    std::string defect;  // empty: the data and the phase are those of the offset
  };
  static Copy Inspect(Engine& engine) {
    Copy copy;
    const auto compare = [&](Transaction* t) {
      copy.offset = OffsetIn(*t);
      const ExternalReplicaPhase phase = PhaseAt(copy.offset);
      if (t->external_replica().phase != phase) return absl::DataLossError("another phase");
      for (uint64_t key = 0; key < kKeys; ++key) {
        if (phase == ExternalReplicaPhase::kOff && Expires(key)) continue;
        const auto entry = t->Get(absl::StrCat(key), kDatabase);
        const std::string value(entry ? entry->value : "");
        if (value != ValueAt(copy.offset, key))
          return absl::DataLossError(absl::StrCat("key ", key, " is '", value, "'"));
      }
      return absl::OkStatus();
    };
    const auto read = engine.Transact(
        {.all_keys = true, .mode = TransactionScope::Mode::kRead, .from_source = true}, compare,
        MonoTime{});
    if (!read.ok())
      copy.defect =
          absl::StrCat("external replica: at offset ", copy.offset, ", ", read.status().message());
    return copy;
  }

 private:
  static constexpr uint64_t kPeriod = 100, kKeys = 6;
  static constexpr int kDatabase = 7;

  static bool Expires(uint64_t key) { return key % 2 == 1; }
  static uint64_t OffsetIn(Transaction& t) {
    return std::stoull("0" + t.external_replica().offset);
  }
  static std::string ValueAt(uint64_t offset, uint64_t key) {
    std::string value;
    for (uint64_t i = 1; i <= offset; ++i) {
      if (i % kPeriod == 1) value.clear();
      if (i % kKeys == key) absl::StrAppend(&value, i, ";");
    }
    return value;
  }
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_SOURCE_STREAM_H_
