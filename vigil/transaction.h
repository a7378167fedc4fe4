// Transaction: reads and writes that happen at one moment, as one record of the log. Store::Update
// passes it to a function, the *body*.
//
//   node->Update({"stock", "cart:42"}, [](vigil::Transaction& t) {
//     const auto left = t.Increment("stock", -1);
//     if (!left.ok()) return left.status();
//     if (left->value < 0) return absl::OutOfRangeError("sold out");
//     return t.Append("cart:42", "apple ").status();
//   });
//
// The body sees its own writes; nobody else sees any before it has returned OK.
// If it returns an error or throws, nothing is applied. A write that fails has no effect, and the
// body may go on.
//
// The body runs on the caller's thread while its keys are locked. Each lock is shared by many keys,
// so the body also blocks a fraction of all other keys. Therefore:
//   - Keep it short, and never wait in it. A member whose keys stay locked counts
//     as down (TransactOptions::busy_after).
//   - Use only the Transaction object. A call to any node or client from a body does nothing, and
//     the whole transaction fails with kFailedPrecondition, whatever the body returns. Only role(),
//     GetOptions(), ConfigGet() and topology() are allowed.
//   - The body may run again, after keys were evicted for it or after a conflict. Only the last run
//     counts, so the body should begin by resetting its output variables.
//
// The writes are inherited from WriteCommands. Their receipts are empty, because the whole
// transaction has a single receipt. Within the body, a key that the transaction has changed has the
// version UINT64_MAX. Wait and Call are refused.
//
// The transaction waits for every Ack that its options or any of its writes ask for (see Ack). It
// fails with kInvalidArgument if a write names another `timeout` than the transaction's.
//
// All changes and messages together have the size limit of a batch (WriteCommands::Write). The
// memory that a transaction holds for its changes and reads is limited to 1 GiB or
// Options::max_memory, whichever is less. That limit is never below four times max_value_bytes.
// Beyond either limit the transaction fails with Reason::kTooLarge.
//
// A key that was not declared is not found and cannot be written, and using it fails the whole
// transaction with kInvalidArgument. Scan, RandomKey, KeyCount, FlushDatabase, FlushAll and
// SwapDatabases cause the same error unless TransactOptions::all_keys is set. Publish needs no
// declaration.
//
// Thread-safety: for the body's thread only. Lifetime: until the body returns.
#ifndef VIGIL_TRANSACTION_H_
#define VIGIL_TRANSACTION_H_

#include <cstdint>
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

#pragma GCC visibility push(default)
namespace vigil {

struct TransactOptions {
  // The body may use any key, and whole databases. Every other read and write of this node waits
  // while it runs. A client has further limits (client.h).
  bool all_keys = false;
  // The body only reads: its writes and messages are refused (Reason::kReadOnly).
  // It runs on any node, on that node's data. It waits for no Ack, so leave `ack` unset.
  bool read_only = false;
  Ack ack = Ack::kDefault;
  // How long Update may take, including all attempts and the wait for the Ack.
  std::optional<Duration> timeout = {};
  // How long one run of the body may take (Redis' busy-reply-threshold). If the body runs for
  // longer than busy_after plus sentinel.down_after, this node counts as down until the body
  // returns. A master is then replaced, and the transaction fails with kUnavailable. Has no effect
  // on a node that is alone in its group.
  Duration busy_after = absl::Seconds(5);
};

class Transaction : public WriteCommands {
 public:
  using Body = absl::FunctionRef<absl::Status(Transaction&)>;

  // Returns the time against which this transaction checks expiries. It does not advance while the
  // body runs.
  virtual absl::Time now() = 0;

  // Returns a view of the value, or nullopt if there is no such key. The view stays valid, even if
  // the key is written, until the body returns or Get returns a newer value of the key. If the key
  // is a collection, the transaction fails (Reason::kWrongType).
  virtual std::optional<ValueView> Get(OneString key, const ReadOptions& options = {}) = 0;
  // Like Get, for a key of any type. The data of a collection are empty.
  virtual std::optional<ValueView> Find(OneString key, const ReadOptions& options = {}) = 0;
  // A copy of up to `length` bytes from `offset` on, as Node::GetRange. Unlike Get, it does not
  // copy the rest of a value that the transaction has written.
  virtual std::optional<std::string> GetRange(OneString key, uint64_t offset, uint64_t length,
                                              const ReadOptions& options = {}) = 0;
  // Unlike Get, these two do not mark the key as used, for eviction.
  virtual std::optional<KeyInfo> Inspect(OneString key, const ReadOptions& options = {}) = 0;
  bool Exists(OneString key, const ReadOptions& options = {}) {
    return Inspect(key, options).has_value();
  }

  // These behave like the Node methods of the same names, and use the same cursors.
  // REQUIRES: TransactOptions::all_keys.
  virtual ScanPage Scan(const ScanOptions& options = {}) = 0;
  virtual std::optional<std::string> RandomKey(const ReadOptions& options = {}) = 0;
  virtual uint64_t KeyCount(const ReadOptions& options = {}) = 0;

 protected:
  explicit Transaction(Duration timeout) : WriteCommands(Ack::kMemory, timeout) {}
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TRANSACTION_H_
