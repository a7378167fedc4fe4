// LogHistory: the past states of the data that a directory can still reproduce. The directory is a
// backup, or the data_dir of a node that is stopped. Nothing in the directory is changed.
//
//   log ───────────────────┬──────────────────────────────────┐
//           └── snapshot ──┘ oldest_index()                   last_index()
//
// A snapshot has some of the writes that were made while it was taken. So only an index at or after
// the end of the snapshot can be reproduced exactly. In a directory of an old format
// (old_format.h), that is only the last index.
//
// Thread-compatible. No node can open the directory while the object exists.
#ifndef VIGIL_ENGINE_ROCKSDB_LOG_HISTORY_H_
#define VIGIL_ENGINE_ROCKSDB_LOG_HISTORY_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/limit.h"
#include "engine/log/change_filter.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class LogHistory {
 public:
  // Opens `dir` for reading. Errors:
  //   kFailedPrecondition  `dir` has no data, has an unknown format, or a node has it open
  //   kDataLoss            `dir` is damaged; the methods below may find that, too
  static absl::StatusOr<std::unique_ptr<LogHistory>> Open(const std::string& dir);
  virtual ~LogHistory() = default;

  virtual uint64_t oldest_index() const = 0;
  virtual uint64_t last_index() const = 0;
  virtual const MetaMap& meta() const = 0;
  // True if a node cannot open the directory, but only the copy that CopyUpTo() makes.
  virtual bool has_old_format() const = 0;

  // Reads all that CopyUpTo(last_index()) would read. Returns the errors that the copy would get
  // from this directory.
  virtual absl::Status Verify(const Limit& limit) const = 0;

  // Calls `visit` for the changes after oldest_index(), in the order of their records. That
  // includes the protected database. `kinds` is as in ChangeFilter.
  virtual absl::Status ForEachChange(uint32_t kinds,
                                     absl::FunctionRef<void(const ChangeView&)> visit) const = 0;

  // Makes `data_dir` a directory whose log ends with the record `index`, and whose only named
  // values are `meta`. The directory appears complete and durable, or not at all.
  //   kOutOfRange          `index` is not between oldest_index() and last_index()
  //   kFailedPrecondition  `data_dir` is not empty, or lies within the source; or the source has
  //                        an old format, and data that cannot be carried over
  virtual absl::Status CopyUpTo(uint64_t index, const std::string& data_dir, const MetaMap& meta,
                                const Limit& limit) const = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_LOG_HISTORY_H_
