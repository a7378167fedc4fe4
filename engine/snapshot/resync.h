// Resync is the interface through which a replica receives the master's data. A full sync (Staging)
// replaces all keys. A rewind (StagedRewind) replaces only the keys that this node's diverged
// records have changed. Until the commit, neither changes anything that can be read.
//
// Thread-safety: one caller.
#ifndef VIGIL_ENGINE_SNAPSHOT_RESYNC_H_
#define VIGIL_ENGINE_SNAPSHOT_RESYNC_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log_ring.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class Resync {
 public:
  virtual ~Resync() = default;

  // Adds encoded entries, and returns their number. All later entries were read after the master's
  // log had reached the index `floor`. UINT64_MAX means that no more entries will come. Returns
  // kDataLoss if `records` is malformed or holds anything but entries.
  virtual absl::StatusOr<size_t> AddEntries(std::string records, uint64_t floor) = 0;
  // Adds the next records of the log. Returns kDataLoss if they are malformed, and kOutOfRange if
  // they would leave a gap.
  virtual absl::Status AddLog(std::string_view records) = 0;

  virtual uint64_t last_index() const = 0;
  virtual size_t bytes() const = 0;  // Returns the memory in use.

  // Commit in two steps. First CommitToStorage() switches the disk, together with `meta`, in one
  // atomic write. Then CommitToMemory() switches the data set, and returns the new log.
  virtual absl::Status CommitToStorage(const MetaMap& meta) = 0;
  virtual LogRing CommitToMemory(DataSet& data) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_RESYNC_H_
