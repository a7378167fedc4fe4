// ConsistentReads: decides when a read on this node may proceed, on a master and on a replica
// alike.
//
//   linearizable   get a read index from the master (read_index.h) ─▶ wait until
//                  the log has it ─▶ the caller reads ─▶ wait until what it saw
//                  is committed
//   by receipt     wait until the log has the record ─▶ the caller reads
//
// It also gets read indexes for the replicas that are chained to this one.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_CONSISTENT_READS_H_
#define VIGIL_REPLICATION_CORE_CONSISTENT_READS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/clock.h"
#include "replication/core/relay.h"
#include "replication/protocol/action.h"

namespace vigil::replication {

class ConsistentReads {
 public:
  // The source of read indexes: the master's epoch and the stream to the master. On the master
  // itself, `link` is kOwnReads. An empty Source means that there is no master to ask.
  struct Source {
    Epoch epoch;
    LinkId link = 0;
    friend bool operator==(const Source&, const Source&) = default;
  };
  // Asks the source for a read index that covers all reads with sequence numbers up to `read`. See
  // ReadAsked for `is_routine`, which describes the newest of these reads.
  using RequestReadIndex = std::function<void(uint64_t read, bool is_routine, MonoTime now)>;

  // `relay` must outlive this object.
  ConsistentReads(Relay& relay, RequestReadIndex request)
      : relay_(relay), request_(std::move(request)) {}

  void Add(const ReadAsked& event, const Source& source, MonoTime now);
  void Add(const CommitAsked& event, const Source& source, Actions& actions);
  void Add(const RecordAsked& event, const Source& source);
  // Adds the reads that the chained replica on `link` has newly asked for.
  void AddChained(LinkId link, MonoTime now);
  // Removes a read whose caller has stopped waiting.
  void Cancel(Token token);

  // If the source has changed, repeats the pending requests, because the old source will not answer
  // them.
  void SetSource(const Source& source, MonoTime now, Actions& actions);
  // Delivers a read index: the reads numbered up to `read` must see the log up to `index`.
  void OnReadIndex(uint64_t read, uint64_t index);
  // Answers the linearizable reads that may proceed, and all reads past their deadline. `isolated`
  // is true if this node is a master that cannot reach a quorum.
  void Advance(uint64_t last, uint64_t commit, bool isolated, MonoTime now, Actions& actions);

  bool awaits_records() const { return records_ > 0; }
  // Fails the reads that wait for a record that the group has lost.
  // REQUIRES: the last epoch of `history` has committed a record.
  void FailLostRecords(const History& history, Actions& actions);
  // Lets those reads proceed whose awaited record is now in the log, which ends at `last`.
  void ConfirmRecords(const History& history, uint64_t last, Actions& actions);

 private:
  enum class For { kReadIndex, kCommit, kRecord };
  struct Waiter {
    For what;
    Token token;
    MonoTime deadline;
    // For kReadIndex: the time of the request. When the read proceeds, the data are at least this
    // fresh.
    MonoTime asked;
    uint64_t read = 0;  // For kReadIndex: the read's sequence number.
    // The index that the log must reach. For kReadIndex it is nullopt until the master has
    // answered. 0 is a valid answer, because a group's first master may not have a record yet.
    std::optional<uint64_t> index;
    Epoch epoch = {};   // For kRecord: the epoch in which the record was written.
    LinkId reader = 0;  // For kReadIndex: kOwnReads, or the stream of a chained replica.
  };

  // Adds a read that waits for a read index, and returns its sequence number.
  uint64_t AwaitReadIndex(LinkId reader, Token token, MonoTime now, MonoTime deadline);
  void Await(const Waiter& waiter);
  void UpdateBounds(const Waiter& waiter);
  // Removes and returns the reads for which `which` is true, in order.
  std::vector<Waiter> Take(absl::FunctionRef<bool(const Waiter&)> which);
  void Answer(ReadOutcome outcome, MonoTime now, Actions& actions,
              absl::FunctionRef<bool(const Waiter&)> which);

  Relay& relay_;
  const RequestReadIndex request_;
  Source source_;
  uint64_t reads_ = 0;
  uint64_t answered_ = 0;  // The `read` argument of the last OnReadIndex().
  std::vector<Waiter> waiters_;
  size_t records_ = 0;  // An upper bound on the number of kRecord waiters.
  // No read can finish before the time, the log's end or the commit index reaches one of these
  // bounds. They let most events skip scanning what may be thousands of waiters.
  MonoTime earliest_deadline_ = MonoTime::InfiniteFuture();
  uint64_t least_last_ = UINT64_MAX;
  uint64_t least_commit_ = UINT64_MAX;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_CONSISTENT_READS_H_
