#include "vigil/tools/server/node_folder.h"

#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "vigil/backup.h"
#include "vigil/tools/server/system.h"

namespace vigil::redis {
namespace {

namespace fs = std::filesystem;

absl::Status FileStatus(const fs::path& path, const std::error_code& error) {
  if (!error) return absl::OkStatus();
  return absl::UnavailableError(path.string() + ": " + error.message());
}

// What cannot be removed makes a later step fail, with its own error.
void RemoveFolder(const fs::path& path) {
  std::error_code ignored;
  fs::remove_all(path, ignored);
}

}  // namespace

NodeFolder::NodeFolder(int port)
    : path_(fs::current_path() / absl::StrCat("vigil-", port)) {}

absl::Status NodeFolder::Create() const {
  std::error_code error;
  // A process that ended between the two renames of Replace.
  if (!fs::exists(path_, error) && !error &&
      fs::exists(Sibling(".new") / "placement", error)) {
    fs::rename(Sibling(".new"), path_, error);
    return FileStatus(path_, error);
  }
  fs::create_directory(path_, error);
  return FileStatus(path_, error);
}

std::vector<std::string> NodeFolder::UnreadData() const {
  std::vector<std::string> names;
  std::error_code error;
  if (fs::exists(path_, error) || fs::exists(Sibling(".new"), error))
    return names;
  for (const auto& each : fs::directory_iterator(path_.parent_path(), error)) {
    const std::string name = each.path().filename();
    if (name.ends_with(".rdb") || name.starts_with("appendonly") ||
        (name.starts_with("vigil-") && fs::exists(each.path() / "data", error)))
      names.push_back(name);
  }
  return names;
}

absl::StatusOr<Placement> NodeFolder::Load() const {
  const auto file = ReadFile(path_ / "placement");
  if (!file.ok()) return file.status();
  return Placement::Decode(*file);
}

absl::Status NodeFolder::Save(const Placement& placement) const {
  return ReplaceFile({path_ / "placement", placement.Encode()});
}

absl::Status NodeFolder::BackUp(Node& node, const WorkOptions& work) const {
  RemoveFolder(Sibling(".backup"));
  RemoveFolder(Sibling(".backup.tmp"));
  return node.Backup(Sibling(".backup"), work);
}

absl::StatusOr<std::string> NodeFolder::Replace(const Placement& placement,
                                                Options options,
                                                OldData old) const {
  const NodeFolder next(Sibling(".new"));
  RemoveFolder(next.path_);
  absl::Status made = next.Create();
  options.data_dir = next.data_dir();
  if (made.ok() && old == OldData::kTakeAlong)
    made = RestoreBackup(Sibling(".backup"), options).status();
  if (made.ok()) made = next.Save(placement);
  if (!made.ok()) return made;

  const fs::path aside = Sibling(absl::FormatTime(
      ".replaced-%Y%m%d-%H%M%E3S", absl::Now(), absl::UTCTimeZone()));
  std::error_code error;
  fs::rename(path_, aside, error);
  if (!error) fs::rename(next.path_, path_, error);
  if (error) return FileStatus(path_, error);
  // The renames are on the disk before the old data leave it.
  if (absl::Status s = SyncFolder(path_.parent_path()); !s.ok()) return s;
  RemoveFolder(Sibling(".backup"));
  if (old == OldData::kSetAside) return aside.string();
  RemoveFolder(aside);
  return "";
}

}  // namespace vigil::redis
