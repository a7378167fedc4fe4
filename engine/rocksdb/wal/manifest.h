// Finds the damage to RocksDB's manifest that RocksDB itself overlooks.
//
// The manifest lists the tables, in the format of a write-ahead log. If a record has a wrong type
// or too great a length, RocksDB takes it for a torn end without looking at its checksum. RocksDB
// then ignores the rest of the manifest, and deletes the tables that are listed only there.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_MANIFEST_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_MANIFEST_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace vigil::engine {

// Returns the offset of the first record with a damaged type or length, or nullopt. A torn end does
// not count as damage. Does no I/O.
std::optional<size_t> FindDamagedHeader(std::string_view manifest);

// Returns kDataLoss if the manifest in `dir` has a damaged record header. Returns OK if the
// manifest cannot be read, because opening the database handles that case.
absl::Status CheckManifest(const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_MANIFEST_H_
