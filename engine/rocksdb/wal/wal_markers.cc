#include "engine/rocksdb/wal/wal_markers.h"

#include <cstdint>
#include <map>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "engine/rocksdb/files/directory.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/wal/synced_mark.h"

namespace vigil::engine {
namespace {

// RocksDB ignores files with this suffix.
constexpr char kWalMarkerSuffix[] = ".marker.dbtmp";

// Returns the `names` that consist of a number and `suffix`, without the suffix, by their numbers.
std::map<uint64_t, std::string> NumberedStems(const std::vector<std::string>& names,
                                              std::string_view suffix) {
  std::map<uint64_t, std::string> stems;
  for (const std::string& name : names) {
    if (!name.ends_with(suffix)) continue;
    const std::string stem = name.substr(0, name.size() - suffix.size());
    if (uint64_t number = 0; absl::SimpleAtoi(stem, &number)) stems[number] = stem;
  }
  return stems;
}

}  // namespace

std::string WalMarkerOf(std::string_view log_path) {
  return std::string(log_path.substr(0, log_path.rfind('.'))).append(kWalMarkerSuffix);
}

absl::Status CheckWalMarkers(const std::string& dir, rocksdb::FileSystem& files) {
  const auto names = ListDirectory(dir);
  if (!names.ok()) return names.status();
  const auto logs = NumberedStems(*names, ".log");
  const auto markers = NumberedStems(*names, kWalMarkerSuffix);
  // A database that a node has used always has a log. This check also covers a directory that has
  // no markers. The copy of a backup may lack a log, but has synced nothing yet.
  if (logs.empty() && SyncedMark::Read(dir).value_or(SyncedMark::Value{}).sequence > 0)
    return DirectoryDamaged(dir, "its *.log files are missing");
  for (const auto& [number, stem] : markers) {
    if (logs.contains(number)) continue;
    const bool is_outdated = !logs.empty() && logs.rbegin()->first > markers.rbegin()->first;
    if (!is_outdated)
      return DirectoryDamaged(dir, absl::StrCat("the file ", stem, ".log is missing"));
    const rocksdb::Status deleted = files.DeleteFile(absl::StrCat(dir, "/", stem, kWalMarkerSuffix),
                                                     rocksdb::IOOptions(), nullptr);
    if (!deleted.ok()) return schema::ToStatus(deleted);
  }
  return absl::OkStatus();
}

}  // namespace vigil::engine
