// Journal: saves the failed writes of a node's caches as invalidations, until the group has them.
//
// The journal consists of the files in a subfolder of `invalidations`. The host appends a failed
// write before it answers. While the host is away, an attached process appends to a file of its own, and
// holds a POSIX lock on that file (vigil/python/vigil/_journal.py). The process releases the lock
// when it reconnects or exits. The host then replays the file and renames it, which tells the
// process that the host no longer serves the old values.
//
// Each group has its own subfolder: `members-`, `peers-` or, with empty peers, `private-`, followed
// by the group's name in hexadecimal. A registry counts as peers. A host with peers also takes the
// files of `private-`, because such a process may attach to it.
//
// A host of `members-` also replays the files in `invalidations` itself, where earlier versions may
// have left some. It ignores the symbolic links that version 0.6 may have left there.
//
// The files are not synced, and may be in memory. They survive the death of a process. After a
// reboot, their fallbacks clear the caches instead (journal_fallback.h).
//
// Thread-safety: thread-safe, but Maintain() has one caller at a time.
#ifndef VIGIL_C_JOURNAL_H_
#define VIGIL_C_JOURNAL_H_

#include <cstddef>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/base/descriptor.h"
#include "engine/base/logger.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/kept_invalidations.h"

namespace vigil::c {

// Whether the journal in `dir` has any invalidation, even that of a failed set.
bool HasUndeliveredWrites(const std::string& dir);

class Journal {
 public:
  enum class Kind { kMembers, kPeers, kPrivate };

  // Replays all files, including those of living processes, and begins to save the failed writes of
  // `caches`. `dir` is the directory of the node's socket.
  static std::shared_ptr<Journal> Open(std::shared_ptr<CacheService> caches, const std::string& dir,
                                       const std::string& group, Kind kind, Logger logger);

  // Replays the files that processes have released, and calls Compact(). A process that reconnects
  // waits for this call. REQUIRES: the node is open.
  //
  // A write that has timed out may still be unread in a connection that its process has closed, and
  // would undo that process' later invalidations. So a file is replayed again, and only then
  // renamed, once `has_closed_connections` returns false.
  void Maintain(absl::FunctionRef<bool()> has_closed_connections);
  // Removes the files if all their lines are delivered, and rewrites them if they have grown much.
  void Compact();
  // Returns true if the group has acknowledged all invalidations that were appended or replayed.
  bool is_delivered() const { return kept_.empty(); }

 private:
  using Path = std::filesystem::path;
  // The file to which this process appends.
  struct OpenFile {
    Descriptor descriptor{-1};
    Path path = {};
    std::set<std::string> caches = {};  // The caches that its fallback clears.
    bool lacks_fallback = false;        // True if AddFallback() has failed for one of its caches.
  };

  Journal(std::shared_ptr<CacheService> caches, Path folder, Logger logger)
      : kept_(std::move(caches)), folder_(std::move(folder)), logger_(std::move(logger)) {}
  void RecoverLostFiles();
  void ReplayFiles(bool including_locked, absl::FunctionRef<bool()> has_closed_connections);
  void WarnOfMissingFallback();
  bool Owns(const Path& path);
  Path NewPath() const;
  absl::Status Append(absl::Span<const KeptInvalidation> failed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const KeptInvalidations kept_;
  const Path folder_;
  const Logger logger_;
  bool has_warned_ = false;  // True once Maintain() has logged fallback_error_.
  std::vector<Path> replayed_folders_ = {folder_};
  std::set<Path> replayed_early_;  // The files that wait for their second replay.

  Mutex mu_;  // Serializes the writes to the files.
  OpenFile file_ ABSL_GUARDED_BY(mu_);
  absl::Status fallback_error_ ABSL_GUARDED_BY(mu_);  // The first error of AddFallback().
  // The files whose lines `kept_` has all received, and the number of those lines.
  std::set<Path> owned_ ABSL_GUARDED_BY(mu_);
  size_t lines_ ABSL_GUARDED_BY(mu_) = 0;
  size_t lines_after_compaction_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::c

#endif  // VIGIL_C_JOURNAL_H_
