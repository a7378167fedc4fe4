// The formats of RocksDB's own files. RocksDB's defaults move to newer formats, which its older
// versions cannot read. So Vigil sets each option that decides a format to what RocksDB 7.8 writes.
// A directory or a backup then opens with every supported RocksDB, whichever one wrote it.
//
// The file OPTIONS is no concern: RocksDB writes it, but reads it only if it is asked to.
// Before you support a newer RocksDB, look for new options of this kind, and run `./tests/run
// newest`.
#ifndef VIGIL_ENGINE_ROCKSDB_FILES_FORMATS_H_
#define VIGIL_ENGINE_ROCKSDB_FILES_FORMATS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "rocksdb/options.h"
#include "rocksdb/table.h"

namespace vigil::engine {

// Each of these functions returns RocksDB's default options, with the file formats pinned.
rocksdb::DBOptions PinnedDatabaseOptions();
rocksdb::ColumnFamilyOptions PinnedFamilyOptions();
rocksdb::BlockBasedTableOptions PinnedTableOptions();
rocksdb::IngestExternalFileOptions PinnedIngestOptions();

// Returns the format_version of the table at `path`, if the linked RocksDB is too old to read it.
// RocksDB itself would report such a table as corrupt. Returns nullopt for a table that is damaged
// or cannot be read.
std::optional<uint32_t> UnsupportedFormatOf(const std::string& path);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_FILES_FORMATS_H_
