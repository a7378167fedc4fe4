#include "vigil/server/node_folder.h"

#include <fcntl.h>

#include <algorithm>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/durable_file.h"
#include "vigil/internal/server_node.h"
#include "vigil/server/peers/addresses.h"
#include "vigil/server/process/system.h"
#include "vigil/server/seen_files.h"
#include "vigil/transaction.h"

namespace vigil::redis {
namespace {

namespace fs = std::filesystem;

absl::Status FileStatus(const fs::path& path, const std::error_code& error) {
  if (!error) return absl::OkStatus();
  return absl::UnavailableError(path.string() + ": " + error.message());
}

// Deletes a redundant copy of data. Errors are ignored, because a leftover that matters makes a
// later step fail with its own error.
void RemoveCopy(const fs::path& path) {
  std::error_code ignored;
  fs::remove_all(path, ignored);
}

std::vector<std::string> NamesIn(const fs::path& folder) {
  std::vector<std::string> names;
  std::error_code none;
  for (const auto& each : fs::directory_iterator(folder, none))
    names.push_back(each.path().filename());
  return names;
}

bool IsThere(const fs::path& path) {
  std::error_code no;
  return fs::exists(path, no);
}

Descriptor OpenFolder(const fs::path& path) {
  return Descriptor(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

// Returns true if a running server has locked `folder` through another descriptor. Unlike flock(2),
// F_OFD_GETLK tests the lock without taking it, so two servers can test at the same time.
bool IsLocked(const Descriptor& folder) {
  struct flock whole = {.l_type = F_WRLCK};
  return fcntl(folder.get(), F_OFD_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
}

// Returns true if `data_dir` has a non-empty subfolder. That is where a node keeps damaged files,
// and writes that a failover has lost.
bool MayHaveKeptFiles(const fs::path& data_dir) {
  for (const std::string& name : NamesIn(data_dir)) {
    std::error_code error;
    if (fs::is_directory(data_dir / name, error) && !fs::is_empty(data_dir / name, error))
      return true;
  }
  return false;
}

bool WasGivenUpOnRequest(const fs::path& folder) {
  const auto state = PlacementState::Decode(ReadFile(folder / "placement").value_or(ConfigFile{}));
  return state.ok() && state->requested;
}

constexpr char kReplaced[] = ".replaced-";

}  // namespace

absl::StatusOr<fs::path> SetDataAside(const fs::path& folder) {
  const fs::path aside = folder.string() + kReplaced +
                         absl::FormatTime("%Y%m%d-%H%M%E3S", absl::Now(), absl::UTCTimeZone());
  // If the directory cannot be created, the rename below reports an error.
  std::error_code ignored;
  fs::create_directory(aside, ignored);
  if (const auto state = ReadFile(folder / "placement"); state.ok())
    ReplaceFile(aside / "placement", state->text).IgnoreError();
  absl::Status moved = SyncNameOf(aside);
  if (moved.ok()) moved = RenameDurably(folder / "data", aside / "data");
  if (moved.ok()) moved = SyncDirectory(folder);
  if (!moved.ok()) return moved;
  return aside;
}

std::vector<std::string> RemoveReplaced(const fs::path& folder, const Node* node) {
  std::vector<std::string> names = NamesIn(folder.parent_path());
  std::ranges::sort(names, std::greater());
  std::vector<std::string> removed;
  bool has_newer_tail = false;
  for (const std::string& name : names) {
    const fs::path aside = folder.parent_path() / name;
    if (!name.starts_with(folder.filename().string() + kReplaced) ||
        MayHaveKeptFiles(aside / "data"))
      continue;
    const ExtraWrites extra = ExtraWritesIn(aside / "data", node);
    const bool is_outdated = extra == ExtraWrites::kTail && WasGivenUpOnRequest(aside) &&
                             std::exchange(has_newer_tail, true);
    if (extra > ExtraWrites::kNone && !is_outdated) continue;
    RemoveCopy(aside);
    removed.push_back(aside);
  }
  return removed;
}

Options OptionsAlone(const std::string& data_dir, const Options& node) {
  Options alone;
  alone.data_dir = data_dir;
  alone.databases = node.databases;
  alone.max_key_bytes = node.max_key_bytes;
  alone.max_value_bytes = node.max_value_bytes;
  alone.logger = node.logger;
  return alone;
}

NodeFolder::NodeFolder(int port) : path_(fs::current_path() / absl::StrCat("vigil-", port)) {}

absl::Status NodeFolder::Acquire(const Config& config) {
  stores_ = !config.wants_no_disk();
  absl::Status status = AdoptOtherPort(config);
  if (status.ok()) status = AdoptRestoredData();
  if (status.ok() && !IsThere(path_) && stores_) status = CheckOtherPorts(config);
  if (!status.ok()) return status;
  if (stores_) return Create();
  if (!IsThere(path_ / "data")) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "with save \"\" and appendonly no the server stores nothing, but it has data in ",
      path_.string(),
      ". To keep them, set appendonly yes. To start without them, move that folder away"));
}

// Renames the files that are named after the server's other port. Whether `port` or `tls-port`
// names the files depends on tls-replication, which may have changed.
absl::Status NodeFolder::AdoptOtherPort(const Config& config) const {
  const Addresses addresses(config);
  const NodeFolder other(addresses.other_port());
  if (addresses.other_port() == 0 || IsThere(path_) || IsLocked(OpenFolder(other.path_)))
    return absl::OkStatus();
  std::error_code error;
  const auto move = [&error](const fs::path& from, const fs::path& to) {
    if (!error && IsThere(from)) fs::rename(from, to, error);
  };
  // Move the folder last, so that the next start resumes this work after a crash.
  move(SeenFiles::PathOf(addresses.other_port()), SeenFiles::PathOf(addresses.port()));
  move(other.path_, path_);
  return FileStatus(path_, error);
}

// Handles a backup that vigil-cli has restored directly into the server's folder, by moving it to
// the subfolder `data`. After a crash between the two renames, the next start finishes the move.
absl::Status NodeFolder::AdoptRestoredData() const {
  const fs::path moving = Sibling(".restored");
  std::error_code error;
  if (IsThere(path_ / "CURRENT")) {
    fs::create_directory(moving, error);
    fs::rename(path_, moving / "data", error);
  }
  if (!error && IsThere(moving / "data")) fs::rename(moving, path_, error);
  return FileStatus(path_, error);
}

bool NodeFolder::IsShared() const { return IsLocked(lock_); }

uint64_t NodeFolder::DataBytes() const {
  uint64_t bytes = 0;
  std::error_code none;
  for (const auto& each : fs::directory_iterator(data_dir(), none)) {
    if (const uint64_t size = each.file_size(none); !none) bytes += size;
  }
  return bytes;
}

// Returns true if `other` certainly has no keys and no other group members. Finding out requires
// opening a node, which writes. A copy is opened, because the folder's own server may be about to
// start.
bool NodeFolder::IsBlank(const NodeFolder& other, const Config& config) const {
  // Assume that a store above this size has keys, because a new store is far smaller.
  constexpr uint64_t kBlankBytesMax = 1 << 20;
  if (other.DataBytes() > kBlankBytesMax) return false;
  const fs::path copy = Sibling(".probe");
  RemoveCopy(copy);
  const absl::Cleanup remove = [&] { RemoveCopy(copy); };
  std::error_code error;
  fs::copy(other.data_dir(), copy, fs::copy_options::recursive, error);
  if (error) return false;
  // Opening fails if the data belong to a group with other members.
  const auto node = Node::Open(OptionsAlone(copy, config.NodeOptions()));
  if (!node.ok() || (*node)->status().keys != 0) return false;
  // Also count the protected database, which holds functions, queues and locks.
  size_t others = 1;
  const auto count = [&](Transaction& data) {
    others = data.KeyCount({kProtectedDatabase});
    return absl::OkStatus();
  };
  const auto counted =
      (*node)->Update({}, count, {.all_keys = true, .read_only = true, .ack = Ack::kMemory});
  return counted.ok() && others == 0;
}

absl::Status NodeFolder::CheckOtherPorts(const Config& config) const {
  const std::string own = path_.filename();
  for (const std::string& name : NamesIn(path_.parent_path())) {
    // Skip everything except unused server folders that may have data. A folder is unused if it has
    // the file `placement` but no lock, because a server takes the lock before it saves that file.
    if (!name.starts_with("vigil-") || !ParseInteger(name.substr(6)) ||
        !IsThere(fs::path(name) / "placement") || IsLocked(OpenFolder(name)) ||
        IsBlank(NodeFolder(fs::path(name)), config))
      continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the data of a server are in a folder that is named by its port. ",
                     path_.parent_path().string(), " has no ", own, ", but it has ", name,
                     ", which no server is using. If that was this server, go back to that port; "
                     "or, if it has neither a master nor replicas, run: mv ",
                     name, " ", own, ". To start without data, run: mkdir ", own));
  }
  return absl::OkStatus();
}

absl::Status NodeFolder::Create() {
  std::error_code error;
  fs::create_directory(path_, error);
  if (error) return FileStatus(path_, error);
  lock_ = OpenFolder(path_);
  struct flock whole = {.l_type = F_RDLCK};
  if (fcntl(lock_.get(), F_OFD_SETLK, &whole) != 0) return SystemError(path_);
  // Without this sync, a power cut could lose the folder, including the synced files in it.
  return SyncDirectory(path_.parent_path());
}

absl::StatusOr<PlacementState> NodeFolder::Load() {
  if (!stores_) return absl::NotFoundError("");
  const auto file = ReadFile(path_ / "placement");
  if (!file.ok()) return file.status();
  auto placement_state = PlacementState::Decode(*file);
  if (!placement_state.ok()) return placement_state;
  placement_state->is_copy = IsThere(refusal_file());
  return saved_ = *placement_state;
}

absl::Status NodeFolder::Save(const PlacementState& placement_state) {
  if (!stores_ || placement_state == saved_) return absl::OkStatus();
  absl::Status written;
  if (const std::string text = placement_state.Encode(); text != saved_.Encode())
    written = ReplaceFile(path_ / "placement", text);
  // The refusal comes second, because it counts only if `placement` has the original's address.
  if (written.ok() && placement_state.is_copy) written = ReplaceFile(refusal_file(), "");
  if (std::error_code error; written.ok() && !placement_state.is_copy) {
    fs::remove(refusal_file(), error);
    written = FileStatus(refusal_file(), error);
  }
  if (written.ok()) saved_ = placement_state;
  return written;
}

}  // namespace vigil::redis
