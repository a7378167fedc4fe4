// WalStamps: each batch in the write-ahead log says how far the log was synced
// when it was written.
//
//     | 1..3, synced 0 | 4, synced 3 | ??????? | 10, synced 9 |
//                                      └ not a torn end: 5..9 were synced
//
// The file SYNCED (synced_mark.h) may be a second old after a power cut.
// Stamps become durable with the log itself, at no cost of a sync. So damage is
// recognised whenever something survives that was written after its sync.
//
// Records cannot be told apart behind a break, so stamps are searched for in the
// raw bytes. They begin with a part of the database's random identity: a value
// cannot be made to look like one without access to the directory. If the file
// IDENTITY is lost, only SYNCED counts.
//
// Thread-safety: immutable.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_STAMPS_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_STAMPS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "rocksdb/db.h"

namespace vigil::engine {

class WalStamps {
 public:
  explicit WalStamps(const rocksdb::DB& db);

  // The stamp for a sequence number.
  std::string Encode(uint64_t synced) const;
  // The highest number of an intact stamp in the logs of `dir`, or 0.
  absl::StatusOr<uint64_t> HighestIn(const std::string& dir) const;

 private:
  uint64_t HighestInLog(std::string_view log) const;

  std::string tag_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_STAMPS_H_
