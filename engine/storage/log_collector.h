// LogCollector extracts the records that one ReadLog call asks for from the stored blobs of the
// log.
#ifndef VIGIL_ENGINE_STORAGE_LOG_COLLECTOR_H_
#define VIGIL_ENGINE_STORAGE_LOG_COLLECTOR_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/record/record.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

// Thread-compatible.
class LogCollector {
 public:
  // Collects about `bytes_max` of whole records, but at least one, starting at index `from`.
  LogCollector(uint64_t from, size_t bytes_max) : next_(from), bytes_max_(bytes_max) {}

  // Adds the records of the next blob, skipping records before `from`. The first blob must contain
  // `from`. Returns kDataLoss if a record is damaged or missing.
  absl::Status Add(std::string_view blob) {
    while (!blob.empty() && !full_) {
      const std::string_view before = blob;
      const absl::StatusOr<RecordView> record = DecodeRecord(blob);
      if (!record.ok()) {
        return absl::DataLossError(
            absl::StrCat("the stored log before record ", next_, ": ", record.status().message()));
      }
      if (record->index < next_) continue;
      if (record->index > next_) {
        return absl::DataLossError(
            absl::StrCat("the stored log has record ", record->index, " instead of ", next_));
      }
      const size_t bytes = before.size() - blob.size();
      if (slice_.first != 0 && records_.size() + bytes > bytes_max_) {
        full_ = true;
        break;
      }
      if (slice_.first == 0) slice_.first = next_;
      slice_.last = next_++;
      records_.append(before.substr(0, bytes));
    }
    if (records_.size() >= bytes_max_) full_ = true;
    return absl::OkStatus();
  }

  bool empty() const { return slice_.first == 0; }
  bool full() const { return full_; }

  // Returns the collected records, or kOutOfRange if no blob contained `from`.
  absl::StatusOr<LogSlice> Finish() {
    if (slice_.first == 0) {
      return absl::OutOfRangeError(absl::StrCat("the stored log does not hold record ", next_));
    }
    slice_.records = std::move(records_);
    return std::move(slice_);
  }

 private:
  uint64_t next_;
  const size_t bytes_max_;
  bool full_ = false;
  LogSlice slice_;
  std::string records_;  // The collected bytes, which Finish() moves into slice_.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_LOG_COLLECTOR_H_
