// ChangeFilter: selects the changes of keys that a subscriber wants from a run
// of the log.
//
// Pure. Each effect in a record becomes a change; the engine's own entries are
// left out. The changes of a batch follow each other and share its index.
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

// The views point into the log slice.
struct ChangeView {
  uint64_t index = 0;  // of the record: the version of the changed entry
  ChangeKind kind = ChangeKind::kSet;
  uint8_t database = 0;                 // the application's number
  std::string_view key;                 // empty for kFlushed and kSwapped
  std::string_view value;               // of kSet, kPatched, kPublished and kElement
  WallTime expires_at;                  // of kSet and kPatched; zero: never
  uint64_t offset = 0;                  // of kPatched
  ValueType type = ValueType::kString;  // of kElement
};

struct ChangeFilter {
  // A flush and a swap pass any prefix: they concern every key.
  std::string key_prefix;
  uint32_t kinds = kAllChanges;
  std::optional<uint8_t> database;  // none: all but the protected one

  bool Passes(const ChangeView& change) const;
};

// Returns the changes that pass `filter`, in order, of the records up to index
// `upto`. `numbers` must be those at the beginning of the slice, and are
// updated to those at its end, because records can swap databases. kDataLoss:
// the slice does not hold valid records.
absl::StatusOr<std::vector<ChangeView>> FilterChanges(const LogSlice& slice, uint64_t upto,
                                                      const ChangeFilter& filter,
                                                      DatabaseNumbers& numbers);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_CHANGE_FILTER_H_
