// RunningTransaction: the rules for a body, on a node as on a client. TransactionImpl: a
// node's, which converts between the types of the API and those of the engine's transaction.
//
// Thread-safety: for one thread. Lifetime: one run of a body.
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
#include "vigil/transaction.h"

namespace vigil {

// The Ack that `options` ask for. A transaction that only reads has no default.
inline Ack AckOf(const TransactOptions& options, Ack default_ack) {
  return internal::Resolve(options.ack, options.read_only ? Ack::kMemory : default_ack);
}

// kInvalidArgument: the options contradict each other. REQUIRES: their Ack is resolved.
absl::Status CheckTransactOptions(const TransactOptions& options);

class RunningTransaction : public Transaction {
 public:
  // For each call of a node or client: whether this thread is in a body. It may hold locks,
  // and the call could wait for them for ever. The transaction fails, too: the body
  // may take the refusal for an answer, such as "no such key".
  static bool RefusesCall() {
    if (running_ == nullptr) return false;
    FailRunning();
    return true;
  }
  [[gnu::cold, gnu::noinline]] static void FailRunning() { running_->Fail(CalledFromBody()); }
  static absl::Status CalledFromBody();

  // Not OK: the transaction fails with this, whatever its body returns.
  const absl::Status& misuse() const { return misuse_; }
  // The strongest Ack of the options and of the writes so far.
  Ack ack() const { return ack_; }

  std::optional<ValueView> Get(std::string_view key, const ReadOptions& options) override;

 protected:
  explicit RunningTransaction(const TransactOptions& options)
      : timeout_(options.timeout), ack_(AckOf(options, Ack::kMemory)) {
    running_ = this;
  }
  ~RunningTransaction() override { running_ = nullptr; }

  // Before each command of the body. Not OK: the answer to it.
  absl::Status Admit(const Command& command);
  void Fail(const absl::Status& why);

 private:
  static inline constinit thread_local RunningTransaction* running_ = nullptr;

  // Makes the Ack and the time-out of `command` those of the transaction.
  absl::Status Adopt(const Command& command);

  const absl::Duration timeout_;
  Ack ack_;
  absl::Status misuse_;
};

class TransactionImpl final : public RunningTransaction {
 public:
  explicit TransactionImpl(engine::Transaction& engine, const TransactOptions& options = {})
      : RunningTransaction(options), engine_(engine) {}

  absl::Time now() override;
  std::optional<ValueView> Find(std::string_view key, const ReadOptions& options) override;
  std::optional<std::string> GetRange(std::string_view key, uint64_t offset, uint64_t length,
                                      const ReadOptions& options) override;
  std::optional<KeyInfo> Inspect(std::string_view key, const ReadOptions& options) override;
  ScanPage Scan(const ScanOptions& options) override;
  std::optional<std::string> RandomKey(const ReadOptions& options) override;
  uint64_t KeyCount(const ReadOptions& options) override;
  WatchedKey Watch(std::string_view key, const ReadOptions& options) override;
  bool Changed(const WatchedKey& watched) override;
  engine::Transaction& engine() { return engine_; }
  // As the function of hooks.h, which returns nullopt unless it was allowed. `result` is what
  // all those commits have in common.
  void AllowCommits(const CommitResult& result) { committed_ = result; }
  std::optional<CommitResult> CommitAndContinue();

 private:
  absl::Status ExecuteCommand(const Command& command, Outcome& outcome) override;
  bool Has(int database) const;

  engine::Transaction& engine_;
  std::optional<CommitResult> committed_;
};

// For a body that does not run on its caller's thread.
inline absl::Status RunCatching(Async::Body& body, Transaction& transaction) {
  try {
    return body(transaction);
  } catch (...) {
    return absl::UnknownError("the body threw an exception; nothing was applied");
  }
}

// CallGuard: whether a call of the application may enter a node or a client.
//
//   in the process that opened it   yes
//   in a forked child               no: it has none of their threads
//   in the body of a transaction    no: the body holds locks. Its transaction fails
class CallGuard {
 public:
  bool forked() const { return origin_.forked(); }
  // Ask only for a call that is then refused: a transaction takes note of it.
  bool refuses() const { return forked() || RunningTransaction::RefusesCall(); }
  // REQUIRES: refuses().
  [[gnu::cold, gnu::noinline]] absl::Status Refusal() const {
    return forked() ? OpenedBeforeFork() : RunningTransaction::CalledFromBody();
  }

 private:
  const ForkDetector origin_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_TRANSACTION_IMPL_H_
