// ChangeFilter: selects the changes of keys that a subscriber wants from a run of the log.
//
// Pure. Each effect in a record becomes a change; the engine's own entries are left out. The
// changes of a batch follow each other and share its index.
#ifndef VIGIL_ENGINE_LOG_CHANGE_FILTER_H_
#define VIGIL_ENGINE_LOG_CHANGE_FILTER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/record/databases.h"
#include "engine/storage/storage.h"
#include "vigil/change.h"
#include "vigil/operation.h"

namespace vigil::engine {

// One change of a key. The views point into the log slice.
struct ChangeView {
  uint64_t index = 0;  // The record's index, which is also the key's new version.
  ChangeKind kind = ChangeKind::kSet;
  uint8_t database = 0;                 // The database number as the application sees it.
  std::string_view key;                 // empty for kFlushed and kSwapped
  std::string_view value;               // Set for kSet, kPatched, kPublished and kElement.
  WallTime expires_at;                  // Set for kSet and kPatched. Zero if the key never expires.
  uint64_t offset = 0;                  // For kPatched, the offset at which `value` was written.
  ValueType type = ValueType::kString;  // For kElement, the type of the collection.
};

struct ChangeFilter {
  // Only keys with this prefix pass. Flushes and swaps always match, because they affect every key.
  std::string key_prefix;
  uint32_t kinds = kAllChanges;
  std::optional<uint8_t> database;  // If unset, all databases pass except kProtectedDatabase.

  bool Passes(const ChangeView& change) const;
};

// Returns the changes in `slice` that pass `filter`, in order, up to and including index `upto`.
// `numbers` must hold the database mapping at the start of the slice, and is updated when a record
// swaps databases. Returns kDataLoss if the slice does not hold valid records.
absl::StatusOr<std::vector<ChangeView>> FilterChanges(const LogSlice& slice, uint64_t upto,
                                                      const ChangeFilter& filter,
                                                      DatabaseNumbers& numbers);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_CHANGE_FILTER_H_
