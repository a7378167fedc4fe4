// DroppedFiles: keeps the records that this member had to drop, because its
// group does not have them, until the application has been told.
//
//   Keep ─▶ 7.pending ── switch: its name is in the same atomic write ──▶ dropped
//                                                                           │
//        told ◀── <epoch>-<first>-<last>.log ◀── Settle: it never comes back ┘
//
// The switch to the group's data set is one atomic write. The file is on disk
// before it, and the switch adds the file's name to the named value "dropped".
// So a crash at any point leaves either the records in the log, or the file and
// its name. The next start repeats what a crash or a failed disk interrupted: a
// file is made once, but a report may come twice.
//
// Until Settle, dropped records can come back: a member that was away may have
// them, and win the next election. Records that came back are not reported.
//
// Without a directory everything is kept in memory. It takes no more than the
// log did.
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
#include "engine/engine.h"
#include "replication/dropped/dropped_reader.h"
#include "replication/dropped/dropped_tail.h"
#include "vigil/status.h"

namespace vigil::replication {

// The named value that lists the files that the application does not know of
// yet.
inline constexpr char kDroppedMeta[] = "dropped";

// Where the files are, and how the names of those end whose records are lost for good.
inline constexpr char kDroppedFolder[] = "dropped";
inline std::string DroppedDirIn(const std::string& data_dir) {
  return data_dir + "/" + kDroppedFolder;
}
inline constexpr char kSettledExtension[] = ".log";

// Records that are lost for good.
struct DroppedReport {
  DroppedSource source;
  // Call this, from any thread, when the application knows of them.
  std::function<void()> mark_delivered;
};

struct DroppedOptions {
  // The directory for the files, created when it is needed. Empty: keep them in
  // memory.
  std::string dir;
  // Receives each report on the caller's thread; must not block. Empty: nobody
  // is told, and the file is all there is.
  std::function<void(const DroppedReport&)> listener;
  // Whether the current master has executed the write of this record again,
  // because the node that forwarded it got no answer. Such a write is not lost.
  // Empty: never.
  std::function<bool(const engine::RecordView& record)> done_again;
};

// Call it before the storage that lists the files in `dir` is given up. The next start then deletes none.
void KeepPendingFiles(const std::string& dir);

class DroppedFiles {
 public:
  DroppedFiles(engine::Engine& engine, DroppedOptions options, Logger logger);

  // Continues what the last process left. Call this once, at the start.
  void Recover();

  // Saves the records above `after`, as far as the log still holds them.
  absl::Status Keep(uint64_t after, const History& history);
  // What the switch must write, if Keep has saved anything for it.
  engine::MetaMap MetaOfSwitch() const;
  // Call Switched after the switch, or Abandon if there will be none.
  void Switched();
  void Abandon();

  // Dropped records can no longer come back: reports them, except for those
  // that `history` contains.
  void Settle(const History& history);
  // Forgets the files that the application knows of, and now and then repeats a
  // Settle that failed. Call it regularly.
  void Tidy();

  const DroppedCounters& counters() const { return counters_; }

 private:
  struct Item {
    std::string name;  // of the file, without directory; empty: in memory
    std::shared_ptr<const std::string> bytes;
    DroppedTail tail;  // as it was kept
    bool settled = false;
    std::shared_ptr<std::atomic<bool>> delivered = std::make_shared<std::atomic<bool>>(false);
  };
  struct Losses;  // which records of an item are lost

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
  std::optional<Item> kept_;  // for a switch that has not happened yet
  std::vector<Item> items_;   // dropped; the application does not know yet
  // A Settle that failed, perhaps on a full disk.
  struct Retry {
    History history;
    int pause = 1;  // in calls of Tidy()
    int waited = 0;
  };
  std::optional<Retry> retry_;
  DroppedCounters counters_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DROPPED_DROPPED_FILES_H_
