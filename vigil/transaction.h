// Transaction: reads and writes that happen at one moment, as one record of the
// log. Store::Update and Node::Transact pass it to a function, the *body*.
//
//   node->Update({"stock", "cart:42"}, [](vigil::Transaction& t) {
//     const auto left = t.Increment("stock", -1);
//     if (!left.ok()) return left.status();
//     if (left->value < 0) return absl::OutOfRangeError("sold out");
//     return t.Append("cart:42", "apple ").status();
//   });
//
// The body sees its own writes; nobody else sees any before it has returned OK.
// If it returns an error or throws, nothing is applied. A write that fails has no
// effect, and the body may go on.
//
// The body runs on the caller's thread while its keys are locked, and with them
// a share of all other keys. So:
//   - Keep it short, and never wait in it. A member whose keys stay locked counts
//     as down (TransactOptions::busy_after).
//   - Use only the handle. A call of any node or client from a body does nothing, and the
//     whole transaction fails with kFailedPrecondition, whatever the body returns.
//     Only a node's role(), GetOptions() and ConfigGet(), and topology(), are allowed.
//   - It may run again, after keys were evicted for it or after a conflict. Only
//     the last run counts: begin by resetting what it passes out.
//
// The writes are those of WriteCommands. Their receipts are empty: the transaction
// has one for all. Until then a key that it has changed has the version UINT64_MAX.
// Wait and Call are refused.
//
// The transaction waits for every Ack that its options or any of its writes ask for
// (see Ack). It fails with kInvalidArgument if a write names another `timeout` than
// the transaction's.
//
// All changes and messages together may be as large as a batch
// (WriteCommands::Write). The memory that a transaction holds, for those and for
// what it has read, may be 1 GiB or Options::max_memory, whichever is less, but
// always four of the longest values. Beyond either limit it fails with Reason::kTooLarge.
//
// A key that was not declared is not found and cannot be written, and the whole
// transaction fails with kInvalidArgument. So it does without
// TransactOptions::all_keys after Scan, RandomKey, KeyCount, FlushDatabase,
// FlushAll or SwapDatabases. Publish needs no declaration.
//
// Thread-safety: for the body's thread only. Lifetime: until the body returns.
#ifndef VIGIL_TRANSACTION_H_
#define VIGIL_TRANSACTION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "vigil/operation.h"
#include "vigil/values.h"
#include "vigil/write_commands.h"

namespace vigil {
class TransactionImpl;
}

#pragma GCC visibility push(default)
namespace vigil {

struct TransactOptions {
  // The body may use any key, and whole databases. Every other read and write of
  // this node waits while it runs.
  bool all_keys = false;
  // The body only reads: its writes and messages are refused (Reason::kReadOnly).
  // It runs on any node, on that node's data, and `ack` must be kMemory.
  bool read_only = false;
  Ack ack = Ack::kDefault;
  // Of Update, for all its attempts and the Ack. Transact never waits.
  Duration timeout = absl::Seconds(5);
  // How long one run of the body may take (Redis' busy-reply-threshold). If it is
  // still running sentinel.down_after later, this node counts as down until it
  // ends: a master is replaced, and the transaction fails with kUnavailable. No
  // effect on a node that is alone in its group.
  Duration busy_after = absl::Seconds(5);
};

struct TransactResult {
  Receipt receipt;       // if nothing changed: the log's end; read_only: empty
  bool changed = false;  // it wrote or published something
  // The Ack is not reached yet (or, with Fsync::kAlways, the disk). Call
  // Wait(receipt, ack), blocking or asynchronously, before you tell anybody. A
  // wait for the last of several receipts of one epoch covers them all.
  bool pending = false;
  Ack ack = Ack::kMemory;  // the strongest of the options and the writes
};

// What Transaction::Watch saw of a key. Copyable. Lifetime: may outlive the node.
class WatchedKey {
 public:
  // To declare it in the transaction that asks whether it has changed. Valid as
  // long as this object is neither moved nor destroyed.
  KeyName key() const { return {name_, {database_}}; }

 private:
  friend class TransactionImpl;

  std::string name_;
  int database_ = 0;
  std::shared_ptr<const void> seen_;
};

class Transaction : public WriteCommands {
 public:
  using Body = absl::FunctionRef<absl::Status(Transaction&)>;

  // The time by which keys expire in this transaction. It stands still.
  virtual absl::Time now() = 0;

  // The value, not copied; nullopt: no such key. The view stays valid, even if the
  // key is written, until the body returns or Get returns a newer value of it.
  // If the key is a collection, the transaction fails (Reason::kWrongType).
  virtual std::optional<ValueView> Get(std::string_view key, const ReadOptions& options = {}) = 0;
  // Like Get, for a key of any type. The data of a collection are empty.
  virtual std::optional<ValueView> Find(std::string_view key, const ReadOptions& options = {}) = 0;
  // A copy of up to `length` bytes from `offset` on, as Node::GetRange. Unlike Get, it
  // does not copy the rest of a value that the transaction has written.
  virtual std::optional<std::string> GetRange(std::string_view key, uint64_t offset,
                                              uint64_t length, const ReadOptions& options = {}) = 0;
  // Unlike Get, these two do not mark the key as used, for eviction.
  virtual std::optional<KeyInfo> Inspect(std::string_view key, const ReadOptions& options = {}) = 0;
  bool Exists(std::string_view key, const ReadOptions& options = {}) {
    return Inspect(key, options).has_value();
  }

  // As those of Node, whose cursors are the same. REQUIRES: all_keys.
  virtual ScanPage Scan(const ScanOptions& options = {}) = 0;
  virtual std::optional<std::string> RandomKey(const ReadOptions& options = {}) = 0;
  virtual uint64_t KeyCount(const ReadOptions& options = {}) = 0;

  // Redis' WATCH. Changed() tells a later transaction on the same node whether
  // the key was written, deleted, flushed or evicted, or has expired, since
  // Watch(): also if it did not exist, and came and went. A swap of its database
  // and a full sync count as changes. Both ignore the writes of the transaction
  // in which they are called, and both need the key declared.
  virtual WatchedKey Watch(std::string_view key, const ReadOptions& options = {}) = 0;
  virtual bool Changed(const WatchedKey& watched) = 0;

 protected:
  Transaction() = default;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TRANSACTION_H_
