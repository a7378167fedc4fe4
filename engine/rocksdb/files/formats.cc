#include "engine/rocksdb/files/formats.h"

#include <cstdio>
#include <string_view>

#include "engine/base/coding.h"
#include "engine/base/input_file.h"
#include "rocksdb/version.h"

namespace vigil::engine {
namespace {

// The newest format_version that the linked RocksDB reads (rocksdb/table.h).
constexpr int kRocksDbVersion = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR;
constexpr uint32_t kTableFormatMax = kRocksDbVersion >= 1004 ? 7 : kRocksDbVersion >= 806 ? 6 : 5;

}  // namespace

// Sets an option that only newer versions of RocksDB have.
#define VIGIL_PIN_IF_PRESENT(options, name, value)            \
  [](auto& each) {                                            \
    if constexpr (requires { each.name; }) each.name = value; \
  }(options)

rocksdb::DBOptions PinnedDatabaseOptions() {
  rocksdb::DBOptions options;
  // These options fix the format of the write-ahead log, which the code in wal/ also parses.
  options.wal_compression = rocksdb::kNoCompression;
  options.recycle_log_file_num = 0;
  options.allow_2pc = false;
  VIGIL_PIN_IF_PRESENT(options, track_and_verify_wals, false);
  // These options fix the format of the manifest.
  options.track_and_verify_wals_in_manifest = false;
  options.atomic_flush = false;
  options.file_checksum_gen_factory = nullptr;
  VIGIL_PIN_IF_PRESENT(options, optimize_manifest_for_recovery, false);
  VIGIL_PIN_IF_PRESENT(options, reuse_manifest_on_open, false);
  VIGIL_PIN_IF_PRESENT(options, fast_sst_open, false);
  // These options decide which other files and column families exist.
  options.persist_stats_to_disk = false;
  VIGIL_PIN_IF_PRESENT(options, write_identity_file, true);
  return options;
}

rocksdb::ColumnFamilyOptions PinnedFamilyOptions() {
  rocksdb::ColumnFamilyOptions options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(PinnedTableOptions()));
  options.compression = rocksdb::kNoCompression;
  options.bottommost_compression = rocksdb::kDisableCompressionOption;
  options.enable_blob_files = false;
  VIGIL_PIN_IF_PRESENT(options, enable_blob_direct_write, false);
  // The levels are part of the format, because the manifest records the level of each table.
  options.compaction_style = rocksdb::kCompactionStyleLevel;
  options.num_levels = 7;
  options.level_compaction_dynamic_level_bytes = false;
  return options;
}

rocksdb::BlockBasedTableOptions PinnedTableOptions() {
  using Table = rocksdb::BlockBasedTableOptions;
  Table options;
  options.format_version = 5;
  options.checksum = rocksdb::kXXH3;
  options.index_type = Table::kBinarySearch;
  options.data_block_index_type = Table::kDataBlockBinarySearch;
  options.filter_policy = nullptr;
  VIGIL_PIN_IF_PRESENT(options, separate_key_value_in_data_block, false);
  VIGIL_PIN_IF_PRESENT(options, super_block_alignment_size, 0);
  // Disable this option, or RocksDB would put a new flag into the footer of an index block.
  VIGIL_PIN_IF_PRESENT(options, uniform_cv_threshold, -1);
  return options;
}

#undef VIGIL_PIN_IF_PRESENT

rocksdb::IngestExternalFileOptions PinnedIngestOptions() {
  rocksdb::IngestExternalFileOptions options;
  options.write_global_seqno = false;
  return options;
}

// From format 6 on, a table ends with this footer (RocksDB's table/format.h):
//
//   checksum type, 1 byte | kExtendedMagic | 36 bytes | format_version, 4 bytes | kMagic
//
// The footer of format 5 has no kExtendedMagic. Checking for that magic keeps a format 5 table with
// a damaged format_version from being mistaken for a table of a later format.
std::optional<uint32_t> UnsupportedFormatOf(const std::string& path) {
  constexpr std::string_view kExtendedMagic("\x3e\x00\x7a\x00", 4);
  constexpr uint64_t kMagic = 0x88e241b785f4cff7;
  constexpr long kFooterBytes = 53;
  char footer[kFooterBytes];
  const InputFile file = OpenInputFile(path);
  if (file == nullptr || std::fseek(file.get(), -kFooterBytes, SEEK_END) != 0 ||
      std::fread(footer, sizeof footer, 1, file.get()) != 1)
    return std::nullopt;
  const auto format = static_cast<uint32_t>(LoadLittleEndian<4>(footer + 41));
  if (std::string_view(footer + 1, 4) != kExtendedMagic ||
      LoadLittleEndian<8>(footer + 45) != kMagic || format <= kTableFormatMax)
    return std::nullopt;
  return format;
}

}  // namespace vigil::engine
