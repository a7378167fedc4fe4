// DroppedFiles: keeps the records that this member had to drop because its group does not have
// them, until they have been reported to the application.
//
//   1. Keep() saves the records in a pending file, such as 7.pending.
//   2. The switch (see below) drops the records from the log, and stores the file's name.
//   3. Settle() turns the pending file into <epoch>-<first>-<last>.log, and reports the records.
//
// "The switch" is the atomic write that replaces this member's data with the group's at the end of
// a rewind or a full sync. The file is synced before the switch, and the switch adds the file's
// name to the metadata entry "dropped". So after a crash, either the records are still in the log,
// or the file exists and is listed. The next start repeats whatever a crash or a disk failure
// interrupted. Each file is created once, but may be reported twice.
//
// Until Settle is called, dropped records can come back: an absent member may have them and win the
// next election. Records that came back are not reported.
//
// A node without a directory keeps the records in memory, where they take no more space than they
// did in the log.
//
// Thread-safety: one caller at a time, except for DroppedReport::mark_delivered.
// Lifetime: `engine` must outlive this object.
#ifndef VIGIL_REPLICATION_DROPPED_DROPPED_FILES_H_
#define VIGIL_REPLICATION_DROPPED_DROPPED_FILES_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/base/logger.h"
#include "engine/base/owner_files.h"
#include "engine/engine.h"
#include "replication/dropped/dropped_reader.h"
#include "replication/dropped/dropped_tail.h"
#include "vigil/status.h"

namespace vigil::replication {

// The metadata entry that lists the files not yet delivered to the application.
inline constexpr char kDroppedMeta[] = "dropped";

// The subdirectory for the files. A file whose records are permanently lost has the extension
// kSettledExtension.
inline std::string DroppedDirIn(const std::string& data_dir) {
  return data_dir + "/" + kDroppedFolder;
}
inline constexpr char kSettledExtension[] = ".log";

// Records that are lost for good.
struct DroppedReport {
  DroppedSource source;
  // Call this, from any thread, once the application has received the records.
  std::function<void()> mark_delivered;
};

struct DroppedOptions {
  // The directory for the files, created on demand. If empty, the records are kept in memory.
  std::string dir;
  // Receives each report on the caller's thread, and must not block. If unset, the application is
  // not notified and only the file remains.
  std::function<void(const DroppedReport&)> listener;
  // Returns true if the current master has executed the write of `record` again, because the
  // forwarding node got no reply and retried. Such a write is not lost. If unset, no write counts
  // as repeated.
  std::function<bool(const engine::RecordView& record)> done_again;
};

// Renames the pending files in `dir` so that the next start does not delete them. Call this before
// discarding the storage whose metadata lists the files.
void KeepPendingFiles(const std::string& dir);

class DroppedFiles {
 public:
  DroppedFiles(engine::Engine& engine, DroppedOptions options, Logger logger);

  // Resumes the work that the previous process left unfinished. Call this once, at startup.
  void Recover();

  // Saves the records above `after`, as far as the log still holds them.
  absl::Status Keep(uint64_t after, const History& history);
  // Returns the metadata that the switch must write. It is empty unless Keep has saved a file.
  engine::MetaMap MetaOfSwitch() const;
  // Call Switched after the switch, or Abandon if there will be none.
  void Switched();
  void Abandon();

  // Reports the dropped records, except for those that `history` contains. Call this when dropped
  // records can no longer come back.
  void Settle(const History& history);
  // Forgets the files that have been delivered to the application, and occasionally retries a
  // failed Settle. Call this regularly.
  void Tidy();

  const DroppedCounters& counters() const { return counters_; }

 private:
  struct Item {
    std::string name;  // The file name without its directory. Empty if kept in memory.
    std::shared_ptr<const std::string> bytes;
    DroppedTail tail;  // The header as Keep wrote it.
    bool settled = false;
    std::shared_ptr<std::atomic<bool>> delivered = std::make_shared<std::atomic<bool>>(false);
  };
  struct Losses;  // Describes which records of an Item are lost.

  bool on_disk() const { return !options_.dir.empty(); }
  std::string PathOf(const std::string& name) const;
  DroppedSource SourceOf(const Item& item) const;
  std::string Names(const Item* added) const;
  absl::StatusOr<Losses> FindLosses(size_t nth, const History& history);
  absl::Status ForEachLost(size_t nth, const Losses& losses,
                           absl::FunctionRef<void(const engine::EncodedRecord&)> visit);
  bool SettleAll(const History& history);
  void RetryIfDue();
  absl::Status SettleOne(size_t nth, const History& history);
  void Report(const Item& item, const Losses& losses);
  absl::Status SaveNames();
  void Warn(const absl::Status& s) const;

  engine::Engine& engine_;
  const DroppedOptions options_;
  const Logger logger_;
  uint64_t pending_made_ = 0;
  std::optional<Item> kept_;  // Saved by Keep for a switch that has not happened yet.
  std::vector<Item> items_;   // Dropped, but not yet delivered to the application.
  // A Settle that failed, perhaps on a full disk.
  struct Retry {
    History history;
    int pause = 1;  // The number of Tidy() calls between retries.
    int waited = 0;
  };
  std::optional<Retry> retry_;
  DroppedCounters counters_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DROPPED_DROPPED_FILES_H_
