// Writer: carries out a write: checks whether it is allowed, applies it, and
// waits for its Ack.
//
//   Node's arguments ─▶ Admit ─▶ engine ─▶ Written ─▶ Await      (this thread)
//                                              └────▶ AckWaiter   (asynchronous)
//
// Synchronous and asynchronous writes are both decided and applied here; they
// differ only in who waits for the Ack.
//
// The epoch is read before the write. What is appended afterwards either is of
// that epoch, or the engine's gate has been opened again since, and the outcome
// is unknown: no receipt names an epoch that the write was not written in.
//
// A write that changes nothing waits for its Ack, too, at the end of the log:
// its key may be missing, for example, only because of a delete that is not yet
// committed.
#ifndef VIGIL_WRITE_WRITER_H_
#define VIGIL_WRITE_WRITER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/batch.h"
#include "vigil/operation.h"
#include "vigil/write/ack.h"
#include "vigil/write/write_bounds.h"
#include "vigil/write/write_meter.h"

namespace vigil {

// What a write does while there is no room for it, in the log or under a
// max_unreplicated_ bound.
enum class OnFull {
  kAwait,   // waits, up to its time-out
  kRefuse,  // kResourceExhausted at once
};

// How a write is applied.
struct WriteMode {
  WriteMode(
      OnFull of,
      engine::DedupEntry* with = nullptr)  // NOLINT: an OnFull is a WriteMode.
      : room(of), note(with) {}
  OnFull room;
  engine::DedupEntry* note;  // to be stored with the write; null: none
  // False: with Ack::kQuorum the caller calls SendToQuorumNow(). Until then the write
  // is sent like one that nobody waits for.
  bool hurries = true;
};

// A write that was applied. `result` is complete except for its receipt, which
// is known after the wait for `ack`.
template <typename Result>
struct Written {
  Result result;
  PendingAck ack;
  MonoTime deadline;  // of the wait for `ack`
};
template <typename Result>
using WrittenOr = absl::StatusOr<Written<Result>>;

inline Receipt& ReceiptIn(Receipt& receipt) { return receipt; }
template <typename Result>
Receipt& ReceiptIn(Result& result) {
  return result.receipt;
}

struct WriterOptions {
  bool sync_all = false;  // every write waits for the disk, whatever its Ack
  int databases = 16;
  WriteBounds bounds;
  // If set, writes that this node refuses because it is not the master are
  // forwarded, so they do not count as refused here. (Those with a time-out of
  // zero are not forwarded, and count.)
  bool forwards = false;
  bool refuses_when_isolated = false;  // whatever the Ack
};

// Thread-safe. `engine`, `replicator` and `clock` outlive it.
class Writer {
 public:
  // `not_master` returns the error that names the master.
  Writer(engine::Engine& engine, replication::Replicator& replicator,
         const Clock& clock, const WriterOptions& options,
         std::function<absl::Status()> not_master)
      : engine_(engine),
        replicator_(replicator),
        clock_(clock),
        options_(options),
        not_master_(std::move(not_master)) {}

  // --- The operations of vigil::Node. On error nothing was applied.
  WrittenOr<SetResult> Set(std::string_view key, std::string_view value,
                           const SetOptions& options, const WriteMode& mode);
  WrittenOr<DeleteResult> Delete(std::string_view key,
                                 const WriteOptions& options,
                                 const WriteMode& mode);
  WrittenOr<DeleteManyResult> DeleteMany(
      const std::vector<std::string_view>& keys, const WriteOptions& options,
      const WriteMode& mode);
  WrittenOr<IncrementResult> Increment(std::string_view key, int64_t delta,
                                       const WriteOptions& options,
                                       const WriteMode& mode);
  WrittenOr<IncrementFloatResult> IncrementFloat(std::string_view key,
                                                 double delta,
                                                 const WriteOptions& options,
                                                 const WriteMode& mode);
  WrittenOr<SizeResult> Append(std::string_view key, std::string_view value,
                               const WriteOptions& options,
                               const WriteMode& mode);
  WrittenOr<SizeResult> SetRange(std::string_view key, uint64_t offset,
                                 std::string_view value,
                                 const WriteOptions& options,
                                 const WriteMode& mode);
  WrittenOr<ChangeResult> Rename(std::string_view key, std::string_view new_key,
                                 const RenameOptions& options,
                                 const WriteMode& mode);
  WrittenOr<ChangeResult> Expire(std::string_view key, absl::Duration ttl,
                                 const ExpireOptions& options,
                                 const WriteMode& mode);
  WrittenOr<ChangeResult> ExpireAt(std::string_view key, absl::Time at,
                                   const ExpireOptions& options,
                                   const WriteMode& mode);
  WrittenOr<ChangeResult> Persist(std::string_view key,
                                  const WriteOptions& options,
                                  const WriteMode& mode);
  WrittenOr<BatchResult> Write(const Batch& batch, const WriteOptions& options,
                               const WriteMode& mode);
  WrittenOr<Receipt> FlushDatabase(const WriteOptions& options,
                                   const WriteMode& mode);
  WrittenOr<Receipt> FlushAll(const WriteOptions& options,
                              const WriteMode& mode);
  WrittenOr<Receipt> SwapDatabases(int a, int b, const WriteOptions& options,
                                   const WriteMode& mode);
  // Prepares the wait for the Ack of a record that is in the log already,
  // whoever wrote it. It counts as a record of the present epoch. Errors are
  // those of a write that was not applied.
  WrittenOr<Receipt> Rejoin(uint64_t index, Ack ack, absl::Duration timeout);
  // Likewise for Node::Wait: for the write of an earlier receipt.
  WrittenOr<Receipt> Wait(const Receipt& receipt, Ack ack,
                          absl::Duration timeout);

  // Begins no more writes, and ends all waits with kCancelled (with a receipt
  // if the write was applied). So a callback that is waiting in a write returns
  // to the executor.
  void Close();

  UnreplicatedStatus unreplicated() const;
  // Includes what the engine has counted.
  BackPressureStatus back_pressure(const engine::WritePressure& engine) const {
    return meter_.Read(engine);
  }

  // --- Waiting for the Ack.
  AckProgress progress() const;
  void SendToQuorumNow() { replicator_.AskQuorum(); }
  template <typename Result>
  absl::StatusOr<Result> Await(WrittenOr<Result> written) {
    if (!written.ok()) return std::move(written).status();
    absl::StatusOr<Receipt> receipt = AwaitAck(written->ack, written->deadline);
    if (!receipt.ok()) return std::move(receipt).status();
    ReceiptIn(written->result) = *receipt;
    return std::move(written->result);
  }

 private:
  struct Goal {
    Ack ack;
    absl::Duration timeout;
    WriteMode mode;
  };

  // Calls what(deadline, result), which applies the write and returns the index
  // of its record, or 0 if nothing changed.
  template <typename Result>
  WrittenOr<Result> Apply(
      const Goal& goal,
      absl::FunctionRef<absl::StatusOr<uint64_t>(MonoTime, Result&)> what);
  // Whether the error `verdict` was decided by present data (kNotFound, say),
  // and so must wait for the Ack like a write.
  static bool WaitsForVerdict(const absl::Status& verdict, const Goal& goal);
  // The index whose Ack to wait for if nothing changed.
  absl::StatusOr<uint64_t> IndexIfUnchanged(const Goal& goal, MonoTime room_by);
  // Applies one mutation; `shape` converts what the engine returns.
  template <typename Result>
  WrittenOr<Result> Mutate(
      engine::Mutation mutation, const WriteOptions& options,
      const WriteMode& mode,
      absl::FunctionRef<Result(engine::MutationResult&&)> shape);
  WrittenOr<ChangeResult> Change(const engine::Mutation& mutation,
                                 const WriteOptions& options,
                                 const WriteMode& mode);
  WrittenOr<SizeResult> MutateForSize(const engine::Mutation& mutation,
                                      const WriteOptions& options,
                                      const WriteMode& mode);
  WrittenOr<Receipt> Flush(const std::vector<int>& databases,
                           const WriteOptions& options, const WriteMode& mode);

  void Count(const absl::Status& refused, const Goal& goal);
  // Waits until the bounds allow another write. Returns the epoch to write in,
  // or the error that refuses the write.
  absl::StatusOr<Epoch> Admit(const Goal& goal, MonoTime deadline);
  // `now` is only needed for the age.
  UnreplicatedStatus Unreplicated(const replication::WriteTerms& terms,
                                  MonoTime now) const;
  // Likewise, but ignores the bounds and min_replicas_to_write. `applied`: the
  // index of the write, if it is in the log already.
  absl::StatusOr<Epoch> CheckAck(Ack ack, const replication::WriteTerms& terms,
                                 uint64_t applied = 0) const;
  PendingAck AckOf(Ack ack, const Epoch& epoch, uint64_t index,
                   bool hurries = true);
  absl::StatusOr<Receipt> AwaitAck(PendingAck ack, MonoTime deadline);
  absl::Status CheckDatabase(int database) const;
  absl::StatusOr<engine::Mutation> ToMutation(const Batch::Operation& from,
                                              WallTime now);

  engine::Engine& engine_;
  replication::Replicator& replicator_;
  const Clock& clock_;
  const WriterOptions options_;
  const std::function<absl::Status()> not_master_;
  WriteMeter meter_;
  std::atomic<bool> closed_{false};
};

}  // namespace vigil

#endif  // VIGIL_WRITE_WRITER_H_
