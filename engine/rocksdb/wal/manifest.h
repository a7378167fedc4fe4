// Finds the damage to RocksDB's manifest that RocksDB itself overlooks.
//
// The manifest lists the tables, in the format of a write-ahead log. RocksDB takes
// a record with a wrong type or too great a length for a torn end, without looking
// at its checksum. It then deletes the tables that the rest would have named.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_MANIFEST_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_MANIFEST_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace vigil::engine {

// Returns the offset of such a record. A torn end is no damage. Pure.
std::optional<size_t> FindDamagedHeader(std::string_view manifest);

// kDataLoss if the manifest in `dir` has one. OK also if there is no manifest to
// read: opening knows what that means.
absl::Status CheckManifest(const std::string& dir);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_MANIFEST_H_
