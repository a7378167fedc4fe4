// Transactions: implements HookedNode::Transact, Node::Update and Async::Update. The *body* is the
// application's function that reads and writes.
//
//   read_only ─────▶ the body, on this node's data
//   on the master ─▶ Writer ─▶ the body ─▶ one record ─▶ (Update: its Ack)
//   on a replica ──▶ (Update only) the body, not applied ─▶ a Proposal ─▶ the master
//
// Thread-safety: thread-safe.
// Lifetime: everything that `Ports` refers to must outlive this object.
#ifndef VIGIL_INTERNAL_NODE_TRANSACTIONS_H_
#define VIGIL_INTERNAL_NODE_TRANSACTIONS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/read/fresh_reader.h"
#include "vigil/internal/write/proposal.h"
#include "vigil/transaction.h"

namespace vigil {

class Transactions {
 public:
  struct Ports {
    engine::Engine& engine;
    CommandExecutor& commands;
    FreshReader& reader;
    const Clock& clock;
    const DataPresence& presence;
    const StalenessLimit& staleness;
  };

  explicit Transactions(const Ports& ports) : ports_(ports) {}

  // These implement HookedNode::Transact and Update. With `manual_flush`, the caller flushes the
  // log itself. `from_source` marks writes that this node copies from an external Redis server. See
  // hooks.h for both.
  absl::StatusOr<CommitResult> Transact(absl::Span<const KeyName> keys, Transaction::Body body,
                                        const TransactOptions& options, bool manual_flush = false);
  absl::StatusOr<Receipt> Update(absl::Span<const KeyName> keys, Transaction::Body body,
                                 const TransactOptions& options, bool from_source = false);

  // Implements Async::Update. `async` must belong to the same node as this object.
  AsyncOperation Begin(HookedAsync& async, absl::Span<const KeyName> keys, Async::Body body,
                       const TransactOptions& options, Done<Receipt> done);

 private:
  struct Call;
  class DryRunner;
  class AsyncUpdate;

  // Runs the body. Returns the index of the record that was written, 0 if there is none, or an
  // error of the engine. The status that the body returned is stored in the Call.
  absl::StatusOr<uint64_t> Run(Call& call, engine::TransactionScope::Mode mode,
                               const Deadline& deadline, Proposal* proposal = nullptr);
  absl::Status RunReadOnly(Call& call);
  absl::StatusOr<Written> RunOnMaster(Call& call, absl::Duration timeout, OnFull on_full);
  absl::StatusOr<Receipt> RunOnReplica(Call& call, MonoTime deadline);

  const Ports ports_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_TRANSACTIONS_H_
