// ResyncProgress: tracks what a full sync or a rewind has staged, and decides when the staged data
// set is "exact", that is, complete and consistent.
//
//   full sync   the master's snapshot, interleaved with its log
//   rewind      a full sync of only some keys. The tail is the part of this
//               node's log above the common index, which the group does not
//               have. The replica reads the tail, asks the master for the keys
//               in it, batch by batch, and then gets the log
//
// Both save the tail first, to hand it to the application.
//
// Meanwhile the old data set stays complete on disk and remains authoritative. One atomic write
// replaces it when the new data set is exact: all entries have arrived, and the staged log has
// reached the index at which the master sent the last entry.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_RESYNC_PROGRESS_H_
#define VIGIL_REPLICATION_CORE_RESYNC_PROGRESS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "engine/snapshot/snapshot_cursor.h"
#include "replication/protocol/action.h"

namespace vigil::replication {

class ResyncProgress {
 public:
  // `welcome` has come on `link`, and asks for a full sync or a rewind.
  ResyncProgress(const Welcome& welcome, LinkId link);

  // Saves the records that the group lacks. `history` and `last` describe this node's old log.
  void KeepTail(const History& history, uint64_t last, Actions& actions) const;
  // Starts the resync. Call this after KeepTail(). `repairs` is true if the old data are corrupt.
  void Begin(bool repairs, Actions& actions) const;

  // Returns the progress to report in the next stream's Hello. REQUIRES: !is_rewind().
  StagedSync ResumePoint() const;
  bool IsResumedBy(const Welcome& welcome) const;
  void Resume(const Welcome& welcome, LinkId link);

  // Requests the keys of the tail from the master, one batch at a time.
  // REQUIRES: is_rewind(), and `key_batches` is not empty.
  void RequestKeys(std::vector<std::string> key_batches, Actions& actions);

  bool AwaitsEntries() const { return is_rewind() ? batch_requested_ : exact_at_ == 0; }
  // REQUIRES: AwaitsEntries().
  void OnEntries(Entries entries, Actions& actions);
  void OnEntriesEnd(const EntriesEnd& end, Actions& actions);

  bool AcceptsRecords() const { return !is_rewind() || exact_at_ != 0; }
  // REQUIRES: AcceptsRecords(), and `records` begins at last() + 1.
  void OnRecords(Records records, const std::vector<ConfigurationLog::Entry>& configurations,
                 Actions& actions);

  bool IsExact() const;
  // Switches `state` and the engine to the new data set. REQUIRES: IsExact().
  void Commit(MemberState& state, Actions& actions) const;

  bool is_rewind() const { return !welcome_.full; }
  const char* kind() const { return is_rewind() ? "rewind" : "full sync"; }
  uint64_t last() const { return last_; }  // the end of the staged log

 private:
  void RequestNextKeyBatch(Actions& actions);

  Welcome welcome_;  // describes the staged data set
  LinkId link_;
  uint64_t last_;
  engine::SnapshotCursor cursor_;  // how far the snapshot has come
  // The index that the staged log must reach. 0 until all entries have arrived.
  uint64_t exact_at_ = 0;
  std::vector<std::string> key_batches_;  // The key batches still to request, taken from the back.
  bool batch_requested_ = false;          // True while a requested batch is unanswered.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_RESYNC_PROGRESS_H_
