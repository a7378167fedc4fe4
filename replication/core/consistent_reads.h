// ConsistentReads: decides when a read on this node may proceed, on a master
// and on a replica alike.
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
  // Where read indexes come from: the epoch of the master, and the stream to it
  // (kOwnReads on the master itself). {}: there is no master to ask.
  struct Source {
    Epoch epoch;
    LinkId link = 0;
    friend bool operator==(const Source&, const Source&) = default;
  };
  // Asks the source for the read index of the reads up to the number `read`.
  using RequestReadIndex = std::function<void(uint64_t read, MonoTime now)>;

  // `relay` must outlive this object.
  ConsistentReads(Relay& relay, RequestReadIndex request)
      : relay_(relay), request_(std::move(request)) {}

  void Add(const ReadAsked& event, const Source& source, MonoTime now);
  void Add(const CommitAsked& event, const Source& source, Actions& actions);
  void Add(const RecordAsked& event, const Source& source);
  // Adds the reads that the chained replica on `link` has newly asked for.
  void AddChained(LinkId link, MonoTime now);
  // The caller no longer waits for this read.
  void Cancel(Token token);

  // If the source has changed, nobody will answer the open requests: repeats
  // them.
  void SetSource(const Source& source, MonoTime now, Actions& actions);
  // Reads up to the number `read` must see the log up to `index`.
  void OnReadIndex(uint64_t read, uint64_t index);
  // Answers the linearizable reads that may proceed, and all reads that are
  // late. `isolated`: this node is a master without a quorum.
  void Advance(uint64_t last, uint64_t commit, bool isolated, MonoTime now, Actions& actions);

  bool awaits_records() const { return records_ > 0; }
  // Answers the reads by receipt whose record the group does not have.
  // REQUIRES: the last epoch of `history` has committed a record.
  void FailLostRecords(const History& history, Actions& actions);
  // Answers the reads by receipt whose record is in a log that ends at `last`.
  void ConfirmRecords(const History& history, uint64_t last, Actions& actions);

 private:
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
    Epoch epoch = {};   // as in RecordAsked
    LinkId reader = 0;  // kReadIndex: who reads, as in read_index.h
  };

  // Returns the number of the read; numbers rise.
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
  uint64_t answered_ = 0;  // the number of the last answer
  std::vector<Waiter> waiters_;
  size_t records_ = 0;  // how many wait for a record, or more
  // Lower bounds of what ends a read: thousands may wait, and most events end none.
  MonoTime earliest_deadline_ = MonoTime::InfiniteFuture();
  uint64_t least_last_ = UINT64_MAX;
  uint64_t least_commit_ = UINT64_MAX;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_CONSISTENT_READS_H_
