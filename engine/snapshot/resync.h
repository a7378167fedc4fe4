// Resync: a full sync (Staging) or a rewind (StagedRewind) that a replica is
// receiving. Until the commit it changes nothing that can be read.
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

  // Adds entries, and returns their number. `floor`: the entries that are still
  // to come were read when the log had reached this index; UINT64_MAX: none
  // will come. kDataLoss: not records, or not entries.
  virtual absl::StatusOr<size_t> AddEntries(std::string records, uint64_t floor) = 0;
  // Adds the next records of the log. kDataLoss: not records. kOutOfRange: a
  // gap.
  virtual absl::Status AddLog(std::string_view records) = 0;

  virtual uint64_t last_index() const = 0;
  virtual size_t bytes() const = 0;  // of memory

  // The commit, in this order: on disk, together with `meta` in one atomic
  // write; in memory, which returns the new log.
  virtual absl::Status CommitToStorage(const MetaMap& meta) = 0;
  virtual LogRing CommitToMemory(DataSet& data) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_RESYNC_H_
