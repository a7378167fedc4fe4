// WriteCommands: the blocking writes of a Node, a Client or a Transaction.
//
// Thread-safety: all methods may be called from any thread.
#ifndef VIGIL_WRITE_COMMANDS_H_
#define VIGIL_WRITE_COMMANDS_H_

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/batch.h"
#include "vigil/items.h"
#include "vigil/operation.h"
#include "vigil/procedure.h"
#include "vigil/types/collections.h"

#pragma GCC visibility push(default)
namespace vigil {

class WriteCommands : public Collections<WriteCommands> {
 public:
  virtual ~WriteCommands() = default;
  WriteCommands(const WriteCommands&) = delete;
  WriteCommands& operator=(const WriteCommands&) = delete;

  // The master applies a write, whichever node it is called on. OK means that the write has reached
  // `options.ack` (ack.h), and that every read on this node sees it. (A pop, a read or claim of a
  // consumer group, and the writes of locks, queues, rate limiters and caches wait at most a second
  // for this node, because an error would discard what they have taken.
  // Freshness::AtLeast(receipt) waits for such a write. Lock::Acquire and Queue::Pop do wait for this
  // node, because they can give back what they have taken.)
  //
  // A replica forwards its writes to the master. If there is none, a write waits for one until its
  // time-out. Retries after broken connections and failovers do not apply it twice. No write takes
  // effect after a later write of the same thread that has returned OK, even if the earlier write
  // is asynchronous. docs/guarantees.md lists the exceptions under "The order of writes".
  //
  // Errors of all writes:
  //   kFailedPrecondition  this node is not the master, and forward_writes is
  //                        off or the time-out is zero or less; nothing was
  //                        applied; MasterOf(status) names the master
  //   kUnavailable         too few members are in reach for an Ack that needs a
  //                        quorum, such as the default (refuse_writes_when_isolated: for any
  //                        Ack); or there are fewer good replicas than
  //                        min_replicas_to_write; or a replica found no master
  //                        in time; nothing was applied; retry later
  //   kInvalidArgument     the key or the value is too long,
  //                        or an option is out of range; or the Ack is kDisk or
  //                        kQuorumDurable without a data_dir, or asks for more
  //                        replicas than there are; or the default Ack has to wait,
  //                        and the time-out is zero or less; nothing was applied
  //   kResourceExhausted   max_memory is reached and eviction cannot help; or
  //                        until the time-out the disk was behind or full, the
  //                        memory of deleted large values was not yet freed, or
  //                        a max_unreplicated_ bound was reached; or the writes
  //                        being forwarded exceed max_async_operations or
  //                        log_memory_bytes; nothing was applied; back off
  //   kDeadlineExceeded    the outcome is unknown: the write was applied, but
  //                        did not reach its Ack in time or before this node
  //                        lost its role; or it was forwarded, and the answer or
  //                        the write did not reach this node in time; or it was forwarded with a combined
  //                        Ack, and the group has fewer replicas. If it is
  //                        known to have been applied, ReceiptOf(status)
  //                        returns its receipt
  //   kCancelled           the node is being destroyed. MayHaveBeenApplied(status)
  //                        tells whether the outcome is unknown
  //   kInternal            the storage failed. Writes are refused until the
  //                        node is opened again, even if the disk recovers
  //                        (OnStorageFailure). With a ReceiptOf(status) the
  //                        write was applied here, and its outcome is unknown;
  //                        without one nothing was applied
  // ReasonOf(status) tells the causes of one code apart (reason.h).
  //
  // A write whose condition does not hold is not an error: `applied` is false. (In a batch it is an
  // error, because a batch is applied as a whole or not at all.)
  //
  // The result of a write that changed nothing, and the errors kAborted, kNotFound and kOutOfRange,
  // may depend on earlier writes that a failover could still lose. So if its Ack needs a quorum,
  // the call first waits until a quorum confirms the data that it saw. If that
  // takes too long, the error is kUnavailable, or kDeadlineExceeded if the write was forwarded.
  //
  // With a time-out of zero or less, a write does not wait. It must then name its Ack.
  //
  // Keys are evicted for a write only if the write is valid, its condition holds, and eviction
  // makes enough room. The keys stay evicted if a concurrent writer then makes the write fail.

  // Replaces the value of the key, and its expiry unless `options` keep it.
  absl::StatusOr<SetResult> Set(OneString key, OneString value, const SetOptions& options = {});
  // Sets all keys atomically, as Redis' MSET does. The size limits of a batch apply (see Write).
  absl::StatusOr<Receipt> SetMany(Items<std::pair<std::string_view, std::string_view>> entries,
                                  const SetManyOptions& options = {});
  // Deletes the key. It is not an error if the key does not exist: `applied` is then false.
  absl::StatusOr<DeleteResult> Delete(OneString key, const DeleteOptions& options = {});
  // Deletes all `keys` at once, as a batch, whose limits apply (Write). A key that is named twice
  // counts once. An empty list is not an error.
  absl::StatusOr<DeleteManyResult> DeleteMany(Items<std::string_view> keys,
                                              const WriteOptions& options = {});

  // Adds `delta` to the decimal number in the value. A key that does not exist counts as 0. Keeps
  // the expiry.
  //   kInvalidArgument  also: the value is not a 64-bit integer (Increment), or
  //                     it or `delta` is not a number (IncrementFloat)
  //   kOutOfRange       the sum does not fit into 64 bits, or is not finite;
  //                     nothing was applied
  absl::StatusOr<IncrementResult> Increment(OneString key, int64_t delta = 1,
                                            const IncrementOptions& options = {});
  // Computes as Redis' INCRBYFLOAT does: in long double, and stores up to 17 decimals and no
  // exponent. So 0.1 + 0.2 is "0.3", and 1e-18 is "0".
  absl::StatusOr<IncrementFloatResult> IncrementFloat(OneString key, double delta,
                                                      const WriteOptions& options = {});

  // Append writes at the end of the value, SetRange from byte `offset` on; a gap before `offset` is
  // filled with zero bytes. Both keep the expiry, and create the key if it does not exist. But
  // SetRange with an empty value changes nothing and creates no key. For a value of more than 2
  // KiB, only the changed bytes are logged and replicated. (A new expiry does not log such a value
  // either.) A value that grows is still copied in memory.
  absl::StatusOr<SizeResult> Append(OneString key, OneString value,
                                    const WriteOptions& options = {});
  absl::StatusOr<SizeResult> SetRange(OneString key, uint64_t offset, OneString value,
                                      const WriteOptions& options = {});

  // Renames the key, and replaces the key that has the new name, if any. The value keeps its expiry
  // and gets a new version. Renaming a key to its own name changes nothing, and `applied` is true
  // (false with only_if_absent).
  // kNotFound: `key` does not exist.
  absl::StatusOr<ChangeResult> Rename(OneString key, OneString new_key,
                                      const RenameOptions& options = {});

  // Deletes the key after `ttl`, or at the time `at`: at once if `ttl` is zero or less, or `at` is
  // past; never if it is infinite. `applied` is false if the key does not exist, if the condition
  // does not hold, or if the key never expires and the new expiry is infinite, too. A new expiry
  // gives the value a new version. Setting the same expiry again changes nothing, and `applied` is
  // true. Unit: milliseconds, rounded up.
  absl::StatusOr<ChangeResult> Expire(OneString key, Duration ttl,
                                      const ExpireOptions& options = {});
  absl::StatusOr<ChangeResult> ExpireAt(OneString key, absl::Time at,
                                        const ExpireOptions& options = {});
  // Removes the expiry. `applied` is false if the key has none or does not exist.
  absl::StatusOr<ChangeResult> Persist(OneString key, const WriteOptions& options = {});

  // Sends `message` to the subscribers of `channel` on all nodes (Node::Subscribe). It changes no
  // key, but is a record of the log like any write: in order with the others, and as safe as its
  // Ack. A channel may be as long as a key, a message as long as a value.
  absl::StatusOr<Receipt> Publish(OneString channel, OneString message,
                                  const WriteOptions& options = {});

  // Applies all of `batch` or nothing. Each operation names its own database, so options.database
  // must be 0.
  //   kAborted   a condition does not hold; nothing was applied
  //   kNotFound  the key of a Rename does not exist; nothing was applied
  //   others     as for all writes, and for the operations in the batch
  // All changes together form one log record. Its size is limited to 32 times max_value_bytes, to
  // 512 MiB, and to max_memory. The last limit is never below four times max_value_bytes. A larger
  // batch returns kInvalidArgument with Reason::kTooLarge.
  absl::StatusOr<BatchResult> Write(const Batch& batch, const WriteOptions& options = {});

  // Runs the procedure `name` on the master, as one transaction over `keys` (procedure.h).
  // Errors, with nothing applied:
  //   kUnimplemented  the master has no such procedure
  //   kUnknown        the procedure threw an exception
  //   others          the procedure's own error, with its code, message and Reason; and
  //                   the errors of Store::Update
  // The call may also return the errors common to all writes.
  absl::StatusOr<CallResult> Call(OneString name, Items<KeyName> keys, OneString argument,
                                  const CallOptions& options = {});

  // Empties the database of `options`, or all of them. All keys disappear at once; their memory is
  // freed in the background. FlushAll also clears every cache, and discards the loads that have begun.
  absl::StatusOr<Receipt> FlushDatabase(const WriteOptions& options = {});
  absl::StatusOr<Receipt> FlushAll(const WriteOptions& options = {});
  // Exchanges the keys of two databases at once. A write that runs at the same time may go to
  // either.
  absl::StatusOr<Receipt> SwapDatabases(int a, int b, const WriteOptions& options = {});

  // Waits until an earlier write has reached `ack`, and returns its receipt with that Ack in
  // `reached`. A replica asks the master.
  //   kAborted      the write is lost: after a failover the present master does
  //                 not have it
  //   kUnavailable  also: this node is still master of an older epoch than the
  //                 receipt's, or a new master cannot tell yet; try again
  //   others        as for all writes; but this write was applied already
  [[nodiscard]] absl::StatusOr<Receipt> Wait(const LogPosition& write, Ack ack,
                                             std::optional<Duration> timeout = {});

 protected:
  explicit WriteCommands(Ack default_ack = Ack::kMemory,
                         Duration default_timeout = absl::Seconds(5))
      : default_ack_(default_ack), default_timeout_(default_timeout) {}

 private:
  friend struct internal::Access;

  // Executes `command`. Every write and every call of a handle goes through this method. `outcome`
  // is valid only if the result is OK.
  virtual absl::Status ExecuteCommand(const internal::Command& command,
                                      internal::Outcome& outcome) = 0;

  const Ack default_ack_;
  const Duration default_timeout_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_WRITE_COMMANDS_H_
