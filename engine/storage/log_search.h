// Searches a log for writes. The length of the log does not show whether it contains a write,
// because epochs, configurations, consistency checks and published messages are records, too.
//
// Pure.
#ifndef VIGIL_ENGINE_STORAGE_LOG_SEARCH_H_
#define VIGIL_ENGINE_STORAGE_LOG_SEARCH_H_

#include <cstddef>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/record/record.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// Reads the log like Engine::ReadLog. Returns an empty slice if the log ends before `from`.
using LogReader = absl::FunctionRef<absl::StatusOr<LogSlice>(uint64_t from, size_t bytes_max)>;

// Returns false only if no record above `index` changes a key or flushes a database. A record that
// the log has dropped, or that cannot be read, counts as a write.
inline bool MayHaveWritesAfter(uint64_t index, LogReader read) {
  constexpr size_t kSliceBytes = 4 << 10;  // Small, because the search ends at the first write.
  bool found = false;
  while (!found) {
    const absl::StatusOr<LogSlice> slice = read(index + 1, kSliceBytes);
    if (!slice.ok()) return true;
    if (slice->first == 0) return false;
    const auto records = DecodeRecords(slice->records);
    if (!records.ok()) return true;
    for (const EncodedRecord& each : *records) {
      ForEachEffect(each.record, [&](const RecordView& effect) { found |= ChangesKey(effect); });
    }
    index = slice->last;
  }
  return true;
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_LOG_SEARCH_H_
