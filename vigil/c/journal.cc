#include "vigil/c/journal.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <iterator>
#include <optional>
#include <system_error>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/owner_files.h"
#include "engine/base/random.h"
#include "vigil/c/journal_fallback.h"
#include "vigil/c/journal_line.h"

namespace vigil::c {
namespace {

// A journal with fewer lines takes about a megabyte, and is not worth compacting.
constexpr size_t kCompactedLinesMin = 10'000;
constexpr size_t kGroupBytesInName = 100;  // The name of a file has at most 255 bytes.
// Indexed by Journal::Kind.
constexpr const char* kFolderPrefixes[] = {"members-", "peers-", "private-"};

// A process locks its file before it writes the first line, so no process appends to a file that
// is unlocked and not empty.
bool IsReleased(const std::filesystem::path& path) {
  const Descriptor file(open(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
  return lseek(file.get(), 0, SEEK_END) > 0 && lockf(file.get(), F_TEST, 0) == 0;
}

// Returns the regular files in `folder`.
std::vector<std::filesystem::path> FilesIn(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> files;
  std::error_code ignored;
  if (is_symlink(folder, ignored) || is_symlink(folder.parent_path(), ignored)) return files;
  for (const auto& each : std::filesystem::directory_iterator(folder, ignored)) {
    if (is_regular_file(each.symlink_status(ignored))) files.push_back(each.path());
  }
  return files;
}

absl::Status CannotKeepError(const absl::Status& cause) {
  return absl::InternalError(absl::StrCat(
      "the group has not confirmed the write, and the host cannot keep it: ", cause.message()));
}

}  // namespace

bool HasUndeliveredWrites(const std::string& dir) {
  std::error_code ignored;
  for (const auto& each :
       std::filesystem::recursive_directory_iterator(dir + "/" + kJournalFolder, ignored)) {
    if (!is_regular_file(each.symlink_status(ignored))) continue;
    std::ifstream file(each.path());
    for (std::string line; std::getline(file, line);) {
      if (ParseJournalLine(line)) return true;
    }
  }
  return false;
}

std::shared_ptr<Journal> Journal::Open(std::shared_ptr<CacheService> caches, const std::string& dir,
                                       const std::string& group, Kind kind, Logger logger) {
  const Path root = Path(dir) / kJournalFolder;
  const auto folder_of = [&](Kind each) {
    return root / (kFolderPrefixes[static_cast<int>(each)] +
                   absl::BytesToHexString(group.substr(0, kGroupBytesInName)));
  };
  const std::shared_ptr<Journal> journal(
      new Journal(std::move(caches), folder_of(kind), std::move(logger)));
  if (kind == Kind::kMembers) journal->replayed_folders_.push_back(root);
  if (kind == Kind::kPeers) journal->replayed_folders_.push_back(folder_of(Kind::kPrivate));
  journal->RecoverLostFiles();
  journal->ReplayFiles(/*including_locked=*/true, [] { return false; });
  journal->kept_.SetJournal([weak = std::weak_ptr(journal)](const KeptInvalidation& failed) {
    const std::shared_ptr<Journal> self = weak.lock();
    if (self == nullptr) return absl::InternalError("the host has closed its journal");
    self->Compact();
    const MutexLock lock(self->mu_);
    return self->Append({&failed, 1});
  });
  return journal;
}

void Journal::Maintain(absl::FunctionRef<bool()> has_closed_connections) {
  ReplayFiles(/*including_locked=*/false, has_closed_connections);
  Compact();
  if (!has_warned_) WarnOfMissingFallback();
}

void Journal::WarnOfMissingFallback() {
  absl::Status error;
  {
    const MutexLock lock(mu_);
    error = fallback_error_;
  }
  if (error.ok()) return;
  has_warned_ = true;
  LogMessage(
      logger_, LogSeverity::kWarning,
      absl::StrCat("a reboot would lose the writes that the journal keeps (", error.message(),
                   "). Make that path writable, or put the node's directory on a disk"));
}

void Journal::Compact() {
  const MutexLock lock(mu_);
  if (owned_.empty() ||
      (!kept_.empty() && lines_ < 2 * lines_after_compaction_ + kCompactedLinesMin))
    return;
  // Replace the files by one that has only the undelivered invalidations.
  const std::set<Path> replaced = owned_;
  const std::vector<KeptInvalidation> undelivered = kept_.List();
  file_ = {};
  lines_ = 0;
  lines_after_compaction_ = undelivered.size();
  if (!undelivered.empty() && !Append(undelivered).ok()) return;
  for (const Path& path : replaced) {
    if (!file_.lacks_fallback) RemoveFallback(path);
    if (unlink(path.c_str()) == 0 || errno == ENOENT) owned_.erase(path);
  }
}

void Journal::RecoverLostFiles() {
  for (const Path& folder : replayed_folders_) {
    if (folder.parent_path() != folder_.parent_path()) continue;  // Only subfolders have fallbacks.
    for (const Path& fallback : FallbacksOfLostFiles(folder)) {
      std::vector<KeptInvalidation> clears;
      std::ifstream file(fallback);
      for (std::string line; std::getline(file, line);) {
        const auto clear = ParseJournalLine(line);
        if (!clear) continue;
        kept_.Add(clears.emplace_back(*clear));
        LogMessage(logger_, LogSeverity::kWarning,
                   absl::StrCat("the cache '", absl::Utf8SafeCHexEscape(clear->cache),
                                "' is cleared in the whole group, because this machine may have "
                                "lost writes that the group had not confirmed"));
      }
      const MutexLock lock(mu_);
      if (file.eof() && Append(clears).ok() && !file_.lacks_fallback) unlink(fallback.c_str());
    }
    // A power cut may leave a file empty. Nobody would ever release it, and jobs would wait for its
    // delivery. A process that has only just created its file writes that file again.
    for (const Path& path : FilesIn(folder)) {
      std::error_code ignored;
      if (!Owns(path) && file_size(path, ignored) == 0) unlink(path.c_str());
    }
  }
}

void Journal::ReplayFiles(bool including_locked, absl::FunctionRef<bool()> has_closed_connections) {
  std::vector<Path> paths;
  for (const Path& folder : replayed_folders_)
    std::ranges::move(FilesIn(folder), std::back_inserter(paths));
  for (const Path& path : paths) {
    if (Owns(path)) continue;
    const bool is_released = IsReleased(path);
    if (!is_released && !including_locked) continue;
    const bool is_early = has_closed_connections();
    if (is_early && !replayed_early_.insert(path).second) continue;
    std::ifstream file(path);
    size_t lines = 0;
    std::set<std::string> caches;
    for (std::string line; std::getline(file, line); ++lines) {
      const auto kept = ParseJournalLine(line);
      if (!kept) continue;
      kept_.Add(*kept);
      caches.insert(kept->cache);
    }
    if (is_early || !is_released || !file.eof()) continue;
    replayed_early_.erase(path);
    const Path renamed = NewPath();
    const MutexLock lock(mu_);
    mkdir(folder_.c_str(), 0700);
    if (!MoveFallback(path, renamed)) {  // The process may have another /var/tmp.
      for (const std::string& cache : caches) fallback_error_.Update(AddFallback(renamed, cache));
    }
    const bool has_moved = ::rename(path.c_str(), renamed.c_str()) == 0;
    if (!has_moved) MoveFallback(renamed, path);
    owned_.insert(has_moved ? renamed : path);
    lines_ += lines;
  }
}

bool Journal::Owns(const Path& path) {
  const MutexLock lock(mu_);
  return owned_.contains(path);
}

Journal::Path Journal::NewPath() const {
  return folder_ / absl::StrCat("host-", absl::Hex(RandomFromSystem()));
}

absl::Status Journal::Append(absl::Span<const KeptInvalidation> failed) {
  const auto error = [this] {
    return CannotKeepError(absl::ErrnoToStatus(errno, folder_.native()));
  };
  if (file_.descriptor.get() < 0) {
    for (const Path& folder : {folder_.parent_path(), folder_}) {
      mkdir(folder.c_str(), 0700);
      if (Descriptor(open(folder.c_str(), O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)).get() < 0)
        return error();
    }
    const Path path = NewPath();
    Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (file.get() < 0) return error();
    owned_.insert(path);
    file_ = {std::move(file), path};
  }
  lines_ += failed.size();
  if (absl::Status s = AppendJournalLines(file_.descriptor, failed, folder_); !s.ok())
    return CannotKeepError(s);
  for (const KeptInvalidation& each : failed) {
    if (file_.caches.contains(each.cache)) continue;
    // A machine without a writable disk has nothing that outlasts a reboot, and must serve anyway.
    const absl::Status added = AddFallback(file_.path, each.cache);
    if (added.ok()) file_.caches.insert(each.cache);
    file_.lacks_fallback |= !added.ok();
    fallback_error_.Update(added);
  }
  return absl::OkStatus();
}

}  // namespace vigil::c
