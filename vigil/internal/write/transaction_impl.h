// RunningTransaction: enforces what the body of a transaction may do, on nodes and on clients.
// TransactionImpl: the Transaction of a node. It converts between the types of the API and the
// types of engine::Transaction.
//
// Thread-safety: an object may be used only by the thread that created it.
// Lifetime: an object lives for one run of a body.
#ifndef VIGIL_INTERNAL_WRITE_TRANSACTION_IMPL_H_
#define VIGIL_INTERNAL_WRITE_TRANSACTION_IMPL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/concurrency/fork.h"
#include "engine/engine.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/replication_port.h"
#include "vigil/transaction.h"

namespace vigil {

// Returns the Ack that `options` ask for. `default_ack` does not apply to a read-only transaction.
inline Ack AckOf(const TransactOptions& options, Ack default_ack) {
  return internal::Resolve(options.ack, options.read_only ? Ack::kMemory : default_ack);
}

// Returns kInvalidArgument if the options contradict each other.
// REQUIRES: options.ack is not Ack::kDefault.
absl::Status CheckTransactOptions(const TransactOptions& options);

class RunningTransaction : public Transaction {
 public:
  // Returns true if the calling thread is in the body of a transaction. Nodes and clients refuse
  // all calls from a body, because the body may hold locks and the call could deadlock. Also fails
  // the transaction, because the body might mistake the refusal for an answer such as "no such
  // key".
  static bool RefusesCall() {
    if (running_ == nullptr) return false;
    FailRunning();
    return true;
  }
  // Returns true if the calling thread is in the body of a transaction, and has no other effect.
  static bool IsInBody() { return running_ != nullptr; }
  [[gnu::cold, gnu::noinline]] static void FailRunning() { running_->Fail(CalledFromBody()); }
  static absl::Status CalledFromBody();

  // If this status is not OK, the transaction fails with it, whatever the body returns.
  const absl::Status& misuse() const { return misuse_; }
  // Returns the strongest Ack that the options or any write so far have asked for.
  Ack ack() const { return ack_; }

  std::optional<ValueView> Get(OneString key, const ReadOptions& options) override;

 protected:
  explicit RunningTransaction(const TransactOptions& options)
      : Transaction(TimeoutOf(options)),
        timeout_(TimeoutOf(options)),
        ack_(AckOf(options, Ack::kMemory)) {
    running_ = this;
  }
  ~RunningTransaction() override { running_ = nullptr; }

  // Call this before each command of the body. Returns an error if the command is not allowed in
  // this transaction.
  absl::Status Admit(const Command& command);
  void Fail(const absl::Status& why);

 private:
  static inline constinit thread_local RunningTransaction* running_ = nullptr;

  // Update resolves its time-out before the body runs. A transaction without one never waits.
  static absl::Duration TimeoutOf(const TransactOptions& options) {
    return internal::Resolve(options.timeout, absl::InfiniteDuration());
  }

  // Raises the transaction's Ack to include the Ack of `command`. Returns an error if `command`
  // sets a timeout that differs from the transaction's.
  absl::Status Adopt(const Command& command);

  const absl::Duration timeout_;
  Ack ack_;
  absl::Status misuse_;
};

class TransactionImpl final : public RunningTransaction {
 public:
  // Without a `port`, versions are plain indexes.
  explicit TransactionImpl(engine::Transaction& engine, const TransactOptions& options = {},
                           const ReplicationPort* port = nullptr)
      : RunningTransaction(options), engine_(engine), port_(port) {}

  absl::Time now() override;
  std::optional<ValueView> Find(OneString key, const ReadOptions& options) override;
  std::optional<std::string> GetRange(OneString key, uint64_t offset, uint64_t length,
                                      const ReadOptions& options) override;
  std::optional<KeyInfo> Inspect(OneString key, const ReadOptions& options) override;
  ScanPage Scan(const ScanOptions& options) override;
  std::optional<std::string> RandomKey(const ReadOptions& options) override;
  uint64_t KeyCount(const ReadOptions& options) override;
  WatchedKey Watch(const KeyName& key);
  bool Changed(const WatchedKey& watched);
  engine::Transaction& engine() { return engine_; }
  // CommitAndContinue() commits the writes made so far, and lets the body continue (see hooks.h).
  // It returns nullopt unless AllowCommits() was called. `result` holds the fields that are the
  // same for all commits.
  void AllowCommits(const CommitResult& result) { committed_ = result; }
  std::optional<CommitResult> CommitAndContinue();

 private:
  absl::Status ExecuteCommand(const Command& command, Outcome& outcome) override;
  bool Has(int database) const;
  // The data cannot be replaced while the transaction has its locks.
  Version VersionOf(uint64_t index) const { return {index, port_ ? port_->epoch_id() : 0}; }

  engine::Transaction& engine_;
  const ReplicationPort* const port_;
  std::optional<CommitResult> committed_;
};

// Runs `body` and turns an exception into an error. Used where the body may not be running on the
// caller's thread, so that the exception could not reach the caller.
inline absl::Status RunCatching(Async::Body& body, Transaction& transaction) {
  try {
    return body(transaction);
  } catch (...) {
    return absl::UnknownError("the body threw an exception; nothing was applied");
  }
}

// CallGuard: decides whether a node or a client accepts a call from the application. Calls are
// refused in two situations:
//
// - In a forked child, which has none of the threads of the node or client.
// - In the body of a transaction, which holds locks. The transaction then fails too.
class CallGuard {
 public:
  bool forked() const { return origin_.forked(); }
  // Returns true if the call must be refused. Inside a body this also fails the transaction, so use
  // it only where the call is then really refused.
  bool refuses() const { return forked() || RunningTransaction::RefusesCall(); }
  // Returns what refuses() would return, but fails no transaction. Use this for background work,
  // which the application has not asked for.
  bool would_refuse() const { return forked() || RunningTransaction::IsInBody(); }
  // Returns the error for a refused call. REQUIRES: would_refuse().
  [[gnu::cold, gnu::noinline]] absl::Status Refusal() const {
    return forked() ? OpenedBeforeFork() : RunningTransaction::CalledFromBody();
  }

 private:
  const ForkDetector origin_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_TRANSACTION_IMPL_H_
