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
#include "absl/strings/str_split.h"
#include "engine/base/owner_files.h"
#include "engine/base/random.h"

namespace vigil::c {
namespace {

// Indexed by KeptInvalidation::Kind.
constexpr const char* kJournalVerbs[] = {"CACHE.INVALIDATE", "CACHE.INVALIDATETAG", "CACHE.CLEAR"};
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

}  // namespace

std::string FormatJournalLine(const KeptInvalidation& kept) {
  return absl::StrCat(kJournalVerbs[static_cast<int>(kept.kind)], " ",
                      absl::Base64Escape(kept.cache), " ", absl::Base64Escape(kept.name),
                      kept.is_set ? " SET\n" : "\n");
}

std::optional<KeptInvalidation> ParseJournalLine(const std::string& line) {
  std::vector<std::string> words = absl::StrSplit(line, ' ');
  words.resize(4);
  const auto verb = std::find(std::begin(kJournalVerbs), std::end(kJournalVerbs), words[0]);
  KeptInvalidation kept{.kind = static_cast<KeptInvalidation::Kind>(verb - kJournalVerbs),
                        .is_set = words[3] == "SET"};
  if (verb == std::end(kJournalVerbs) || !absl::Base64Unescape(words[1], &kept.cache) ||
      !absl::Base64Unescape(words[2], &kept.name))
    return std::nullopt;
  return kept;
}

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
                                       const std::string& group, Kind kind) {
  const Path root = Path(dir) / kJournalFolder;
  const auto folder_of = [&](Kind each) {
    return root / (kFolderPrefixes[static_cast<int>(each)] +
                   absl::BytesToHexString(group.substr(0, kGroupBytesInName)));
  };
  const std::shared_ptr<Journal> journal(new Journal(std::move(caches), folder_of(kind)));
  if (kind == Kind::kMembers) journal->replayed_folders_.push_back(root);
  if (kind == Kind::kPeers) journal->replayed_folders_.push_back(folder_of(Kind::kPrivate));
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
}

void Journal::Compact() {
  const MutexLock lock(mu_);
  if (owned_.empty() ||
      (!kept_.empty() && lines_ < 2 * lines_after_compaction_ + kCompactedLinesMin))
    return;
  // Replace the files by one that has only the undelivered invalidations.
  const std::set<Path> replaced = owned_;
  const std::vector<KeptInvalidation> undelivered = kept_.List();
  file_ = Descriptor(-1);
  lines_ = 0;
  lines_after_compaction_ = undelivered.size();
  if (!undelivered.empty() && !Append(undelivered).ok()) return;
  for (const Path& path : replaced) {
    if (unlink(path.c_str()) == 0 || errno == ENOENT) owned_.erase(path);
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
    for (std::string line; std::getline(file, line); ++lines) {
      if (const auto kept = ParseJournalLine(line)) kept_.Add(*kept);
    }
    if (is_early || !is_released || !file.eof()) continue;
    replayed_early_.erase(path);
    const Path renamed = NewPath();
    const MutexLock lock(mu_);
    mkdir(folder_.c_str(), 0700);
    const bool has_moved = ::rename(path.c_str(), renamed.c_str()) == 0;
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
    const absl::Status cause = absl::ErrnoToStatus(errno, folder_.native());
    return absl::InternalError(absl::StrCat(
        "the group has not confirmed the write, and the host cannot keep it: ", cause.message()));
  };
  if (file_.get() < 0) {
    for (const Path& folder : {folder_.parent_path(), folder_}) {
      mkdir(folder.c_str(), 0700);
      if (Descriptor(open(folder.c_str(), O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW)).get() < 0)
        return error();
    }
    const Path path = NewPath();
    Descriptor file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (file.get() < 0) return error();
    owned_.insert(path);
    file_ = std::move(file);
  }
  std::string text = "\n";  // Ends a line that a full disk may have truncated.
  for (const KeptInvalidation& each : failed) text += FormatJournalLine(each);
  lines_ += failed.size();
  errno = ENOSPC;  // A short write does not set errno.
  return write(file_.get(), text.data(), text.size()) == std::ssize(text) ? absl::OkStatus()
                                                                          : error();
}

}  // namespace vigil::c
