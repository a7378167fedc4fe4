// StagedRewind: a Rewind (rewind.h) as a Resync: it stages the group's log on
// disk, and replaces the tail in the storage and in the data set.
//
// Thread-safety: one caller. Lifetime: `storage` outlives it.
#ifndef VIGIL_ENGINE_SNAPSHOT_STAGED_REWIND_H_
#define VIGIL_ENGINE_SNAPSHOT_STAGED_REWIND_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "engine/snapshot/resync.h"
#include "engine/snapshot/rewind.h"

namespace vigil::engine {

class StagedRewind final : public Resync {
 public:
  // `storage` may be null. REQUIRES: its BeginTail() was called.
  StagedRewind(Storage* storage, Rewind rewind)
      : storage_(storage), rewind_(std::move(rewind)) {}

  absl::StatusOr<size_t> AddEntries(std::string records, uint64_t) override {
    return rewind_.AddEntries(records);
  }
  absl::Status AddLog(std::string_view records) override;
  uint64_t last_index() const override { return rewind_.last_index(); }
  size_t bytes() const override { return rewind_.bytes(); }
  absl::Status CommitToStorage(const MetaMap& meta) override;
  LogRing CommitToMemory(DataSet& data) override;

 private:
  Storage* const storage_;
  Rewind rewind_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_STAGED_REWIND_H_
