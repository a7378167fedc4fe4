// Markers show that a write-ahead log was deleted, even if none of that log was synced.
//
//     create 7.log, create its marker ... write to 7.log ... delete the marker, delete 7.log
//
// A marker is an empty file, which exists only while its log does. A power cut may shorten a log,
// but leaves no marker without its log, because the file system keeps the changes of one directory
// in order. RocksDB relies on that order, too. So markers need no sync, for which writers would wait.
//
// A stored directory may have markers of logs that a version without markers has deleted. But each
// opening begins a log with a higher number. So if the newest log is newer than all markers, the
// markers are outdated, and the directory is not damaged.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_MARKERS_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_MARKERS_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "rocksdb/file_system.h"

namespace vigil::engine {

// Returns the path of the marker for the write-ahead log at `log_path`.
std::string WalMarkerOf(std::string_view log_path);

// Returns kDataLoss, and changes nothing, if a write-ahead log of `dir` is missing. Otherwise
// deletes the outdated markers through `files`. Call it before the database is opened for writing.
absl::Status CheckWalMarkers(const std::string& dir, rocksdb::FileSystem& files);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_MARKERS_H_
