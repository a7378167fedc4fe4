// DroppedReader: reads the records of a DroppedTail, from a file or from
// memory, a megabyte at a time.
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

// Where a tail is: in a file or, on a node without a directory, in memory.
struct DroppedSource {
  std::string path;
  std::shared_ptr<const std::string> bytes;  // if `path` is empty
};

class DroppedReader {
 public:
  explicit DroppedReader(DroppedSource source);

  // Both return kUnavailable after a read error, which may pass.
  //
  // Call this first. kNotFound: the file cannot be opened. kDataLoss: it is not
  // a file of dropped writes.
  absl::StatusOr<DroppedTail> ReadHead();
  // The next record, valid until the next call; nullopt after the last.
  // kDataLoss: the file is damaged, or ends too soon.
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
