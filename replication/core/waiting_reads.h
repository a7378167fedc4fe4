// WaitingReads: the reads of this node that wait: for a read index and the log
// up to it, for the commit of what they have seen, or for a record.
// ConsistentReads decides when each of them ends.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_WAITING_READS_H_
#define VIGIL_REPLICATION_CORE_WAITING_READS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/clock.h"
#include "replication/protocol/action.h"

namespace vigil::replication {

class WaitingReads {
 public:
  enum class For { kReadIndex, kCommit, kRecord };
  struct Waiter {
    For what;
    Token token;
    MonoTime deadline;
    // kReadIndex: when it was asked; the data are as fresh as that
    MonoTime asked;
    uint64_t read = 0;  // kReadIndex: its number
    // The index that the log must reach. kReadIndex: nullopt until the master has
    // answered. (The answer may be 0: the first master may be asked before it
    // has a record.)
    std::optional<uint64_t> index;
    uint64_t epoch = 0;  // kRecord: number of the epoch that wrote it
    LinkId reader = 0;   // kReadIndex: who reads, as in read_index.h
  };

  // Thousands may wait, and most events end none. So ask these before Take().
  // False: no read waits for a record.
  bool AwaitRecords() const { return records_ > 0; }
  // False: none of the others has been answered, is committed or is late.
  bool MayEnd(MonoTime now, uint64_t last, uint64_t commit) const {
    return now >= earliest_deadline_ || last >= least_last_ ||
           commit >= least_commit_;
  }

  // Adds a read that waits for the master. Returns its number; numbers rise.
  uint64_t Ask(Token token, MonoTime now, MonoTime deadline);
  // The same for a replica that follows this one. No deadline: the replica
  // itself gives up.
  uint64_t AskFor(LinkId reader, MonoTime now);
  // The master has changed: its answers are void, and the reads must be asked
  // again. Returns their new number; 0: there are none.
  uint64_t AskAgain();
  // Reads up to the number `read` may begin when the log has reached `index`.
  void SetReadIndex(uint64_t read, uint64_t index);
  void AwaitCommit(Token token, uint64_t index, MonoTime deadline);
  void AwaitRecord(Token token, uint64_t epoch, uint64_t index,
                   MonoTime deadline);
  // The caller no longer waits for this read.
  void Cancel(Token token);

  // Removes and returns the reads for which `which` is true, in order.
  std::vector<Waiter> Take(absl::FunctionRef<bool(const Waiter&)> which);

 private:
  void Add(const Waiter& waiter);
  void UpdateBounds(const Waiter& waiter);

  uint64_t reads_ = 0;
  uint64_t answered_ = 0;  // the number of the last answer
  std::vector<Waiter> waiters_;
  size_t records_ = 0;  // how many wait for a record, or more
  // Lower bounds of what ends a read.
  MonoTime earliest_deadline_ = MonoTime::InfiniteFuture();
  uint64_t least_last_ = UINT64_MAX;
  uint64_t least_commit_ = UINT64_MAX;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_WAITING_READS_H_
