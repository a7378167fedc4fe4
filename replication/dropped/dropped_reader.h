// DroppedReader: reads the records of a DroppedTail, from a file or from memory, a megabyte at a
// time.
//
// Thread-compatible.
#ifndef VIGIL_REPLICATION_DROPPED_DROPPED_READER_H_
#define VIGIL_REPLICATION_DROPPED_DROPPED_READER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/input_file.h"
#include "engine/record/record.h"
#include "replication/dropped/dropped_tail.h"

namespace vigil::replication {

// The location of dropped records: a file or, on a node without a directory, memory.
struct DroppedSource {
  std::string path;
  std::shared_ptr<const std::string> bytes;  // Used if `path` is empty.
};

class DroppedReader {
 public:
  explicit DroppedReader(DroppedSource source);

  // Reads the header. Call this first. Returns kNotFound if the file cannot be opened, kDataLoss if
  // it is not a file of dropped writes, and kUnavailable after a read error, which may be
  // transient.
  absl::StatusOr<DroppedTail> ReadHead();
  // Returns the next record, which is valid until the next call, or nullopt after the last record.
  // Returns kDataLoss if the file is corrupt or truncated, and kUnavailable after a read error.
  absl::StatusOr<std::optional<engine::EncodedRecord>> Next();

 private:
  bool Refill();
  absl::Status Named(const absl::Status& s) const;

  const DroppedSource source_;
  InputFile file_;
  std::string buffer_;
  std::string_view rest_;
  uint64_t records_left_ = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DROPPED_DROPPED_READER_H_
