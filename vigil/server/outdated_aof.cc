#include "vigil/server/outdated_aof.h"

#include <filesystem>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "engine/base/durable_file.h"
#include "engine/base/input_file.h"
#include "vigil/internal/server_node.h"
#include "vigil/server/seen_files.h"

namespace vigil::redis {
namespace {

namespace fs = std::filesystem;

// The contents of the guard: an append-only file that makes Redis refuse to start, rather than
// start empty. Its only command is unknown to Redis, which prints the command's name and exits. So
// the name is a message to the operator.
constexpr std::string_view kAofGuard =
    "*1\r\n$64\r\nVigil has newer data. See 'The way back' in Vigil's migrating.md\r\n";

bool RedisWouldLoadFolder(const Config& config) {
  const std::string manifest =
      config.Text("appenddirname") + "/" + config.Text("appendfilename") + ".manifest";
  std::error_code none;
  return config.Flag("appendonly") && fs::exists(manifest, none);
}

// Returns an error if the append-only folder has an incremental file that is new or has changed
// since this server recorded it. A Redis that shares `dir` may then still be writing to the folder.
absl::Status CheckFolderIsUnused(const Config& config) {
  const SeenFiles seen(config);
  std::error_code none;
  for (const auto& each : fs::directory_iterator(config.Text("appenddirname"), none)) {
    if (each.path().string().ends_with(".incr.aof") && !seen.Has(each.path()))
      return absl::FailedPreconditionError("another program may be using " + each.path().string());
  }
  return absl::OkStatus();
}

}  // namespace

bool IsAofGuard(const std::string& file) {
  std::error_code none;
  return fs::file_size(file, none) == kAofGuard.size() &&
         ReadWholeFile(file).value_or("") == kAofGuard;
}

void WriteAofGuard(const Config& config, const Process& process) {
  const std::string& guard = config.Text("appendfilename");
  std::error_code error;
  if (!RedisWouldLoadFolder(config) || fs::exists(guard, error) || error) return;
  if (const absl::Status written = ReplaceFile(guard, kAofGuard); !written.ok())
    process.Warn(std::string(written.message()));
}

absl::Status RestoreAofGuard(const Config& config) {
  const std::string& guard = config.Text("appendfilename");
  const fs::path folder = config.Text("appenddirname");
  if (!IsAofGuard(folder / guard)) return absl::OkStatus();
  std::error_code none;
  if (fs::exists(guard, none)) return absl::OkStatus();
  for (const auto& each : fs::directory_iterator(folder, none)) {
    const std::string name = each.path().filename();
    if (name != guard && name != guard + ".manifest") return absl::OkStatus();
  }
  fs::remove(folder / (guard + ".manifest"), none);
  const absl::Status renamed = RenameDurably(folder / guard, guard);
  fs::remove(folder, none);
  return renamed;
}

absl::Status CheckAofIsNotMissing(const Config& config) {
  const std::string& guard = config.Text("appendfilename");
  const std::string& dump = config.Text("dbfilename");
  if (!config.Flag("appendonly") || !IsAofGuard(guard) || RedisWouldLoadFolder(config))
    return absl::OkStatus();
  if (std::error_code none;
      fs::exists(dump, none) && (IsByVigil(dump) || SeenFiles(config).IsNew(dump)))
    return absl::OkStatus();
  const std::string& folder = config.Text("appenddirname");
  return absl::FailedPreconditionError(
      absl::StrCat(guard,
                   " says that Vigil has had data here, but they are gone. Put the server's folder "
                   "back, or restore a backup. For the data from before the move to Vigil, rename ",
                   folder, ".before-vigil to ", folder, ". To start without them, remove ", guard));
}

bool RenameOutdatedAof(Node& node, const Config& config, const Process& process) {
  if (!RedisWouldLoadFolder(config)) return true;
  if (!MayHaveWrites(node) || node.status().loading) return false;
  if (!node.admin().SyncLog({.timeout = absl::Seconds(1)}).ok()) return false;

  const std::string& folder = config.Text("appenddirname");
  std::string renamed = folder + ".before-vigil";
  std::error_code none;
  for (int number = 2; fs::exists(renamed, none); ++number)
    renamed = absl::StrCat(folder, ".before-vigil-", number);
  absl::Status status = CheckFolderIsUnused(config);
  if (!fs::exists(config.Text("appendfilename"), none))
    status.Update(absl::FailedPreconditionError("Redis would then start empty"));
  if (status.ok()) status = RenameDurably(folder, renamed);
  process.Warn(absl::StrCat(
      "Vigil does not write ", folder, ", so a copy of it is no backup. Use vigil-cli backup. ",
      status.ok() ? "The folder is now " + renamed : "The folder was not renamed: ",
      status.message()));
  return true;
}

}  // namespace vigil::redis
