// ResyncProgress: a full sync or a rewind in progress. It tracks what has been staged,
// and says when the staged data set is exact.
//
//   full sync   the master's snapshot, with its log in between
//   rewind      a full sync of only some keys. The tail is the part of this
//               node's log above the common index, which the group does not
//               have. The replica reads the tail, asks the master for the keys
//               in it, piece by piece, and then gets the log
//
// Both save the tail first, to hand it to the application.
//
// Meanwhile the old data set stays complete on disk, and is the one that counts.
// One atomic write replaces it when the new one is exact: all entries have
// arrived, and the staged log has reached the index where the master was then.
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

  // `history` and `last` describe this node's old log.
  void KeepTail(const History& history, uint64_t last, Actions& actions) const;
  // After that. `repairs`: as in BeginStaging.
  void Begin(bool repairs, Actions& actions) const;

  // For the Hello of the next stream. REQUIRES: it is a full sync.
  StagedSync ResumePoint() const;
  bool IsResumedBy(const Welcome& welcome) const;
  void Resume(const Welcome& welcome, LinkId link);

  // The keys of the tail, in pieces. REQUIRES: is_rewind(), and there is one.
  void RequestKeys(std::vector<std::string> pieces, Actions& actions);

  bool AwaitsEntries() const { return is_rewind() ? piece_requested_ : exact_at_ == 0; }
  // REQUIRES: AwaitsEntries().
  void OnEntries(Entries entries, Actions& actions);
  void OnEntriesEnd(const EntriesEnd& end, Actions& actions);

  bool AcceptsRecords() const { return !is_rewind() || exact_at_ != 0; }
  // REQUIRES: AcceptsRecords(), and they follow last().
  void OnRecords(Records records, const std::vector<ConfigurationLog::Entry>& configurations,
                 Actions& actions);

  bool IsExact() const;
  // Switches `state` and the engine to the new data set. REQUIRES: IsExact().
  void Commit(MemberState& state, Actions& actions) const;

  bool is_rewind() const { return !welcome_.full; }
  const char* kind() const { return is_rewind() ? "rewind" : "full sync"; }
  uint64_t last() const { return last_; }  // the end of the staged log

 private:
  void RequestNextPiece(Actions& actions);

  Welcome welcome_;  // describes the staged data set
  LinkId link_;
  uint64_t last_;
  engine::SnapshotCursor cursor_;    // how far the snapshot has come
  uint64_t exact_at_ = 0;            // 0: more entries will come
  std::vector<std::string> pieces_;  // not requested yet, the next one last
  bool piece_requested_ = false;     // and not answered yet
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_RESYNC_PROGRESS_H_
