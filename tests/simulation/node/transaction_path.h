// TransactionPath: a single-threaded replacement for vigil/internal/node/transactions.h. The body
// gets the product's Transaction. On a master the product's Writer commits it, as in Transact. On a
// replica the engine makes a batch of checks and effects, which is forwarded; if a check fails, the
// replica backs off as the product's ProposalLoop says, catches up, and runs the body again. It also
// answers the steps of clients' transactions, with the product's DryRun.
//
// Thread-compatible. If the process dies, its calls are never answered.
#ifndef VIGIL_TESTS_SIMULATION_NODE_TRANSACTION_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_TRANSACTION_PATH_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "tests/simulation/node/forward_path.h"
#include "tests/simulation/node/read_path.h"
#include "tests/simulation/node/write_path.h"
#include "tests/simulation/world/node_clock.h"
#include "vigil/internal/rpc/dry_run.h"
#include "vigil/internal/write/proposal.h"
#include "vigil/transaction.h"

namespace vigil::simulation {

class TransactionPath {
 public:
  struct Surroundings {
    World& world;
    Host& host;
    engine::Engine& engine;
    WritePath& writes;
    ReadPath& reads;
    ForwardPath& forwards;
    const NodeClock& clock;
  };
  explicit TransactionPath(const Surroundings& surroundings) : with_(surroundings) {
    stopped_.Stop();
  }

  class Call {
   public:
    virtual ~Call() = default;
    virtual void OnRunBegins() = 0;
    // Within one run, the body may be called again. It must then make the same calls.
    virtual absl::Status Body(Transaction& transaction) = 0;
    // The last run of the body was applied on this node, or is being forwarded.
    virtual void OnApplied(const Position& at) = 0;
    virtual void OnProposed(const Position& read_at) = 0;
    virtual void OnDone(const absl::StatusOr<Receipt>& receipt) = 0;

    std::vector<KeyName> keys;
    uint64_t number = 0;
    ProposalLoop loop;
    Ack ack = Ack::kMemory;
    MonoTime deadline;
  };
  void Update(const std::shared_ptr<Call>& call);
  // Forwards a run of the body. After a conflict, the body runs again on this node.
  void Commit(const std::shared_ptr<Call>& call, absl::StatusOr<Proposal> proposal,
              const Position& read_at);
  // As NodeCalls does for a DryRunRequest. `read_at` gets the end of the log that the step saw.
  absl::StatusOr<admin::DryRunReply> Step(const admin::DryRunRequest& request, Position& read_at);

 private:
  struct Run {
    absl::StatusOr<uint64_t> index = 0;  // of its record; 0: there is none
    absl::Status result_status;          // of the body
    std::string commands;                // of a proposal
    absl::Time now;
  };
  Run RunBody(Call& call, engine::TransactionScope::Mode mode, MonoTime deadline,
              uint64_t gate = 0);
  void Propose(const std::shared_ptr<Call>& call, const Freshness& freshness);

  const Surroundings with_;
  Executor stopped_;  // It starts no thread, so Step() expires the transactions.
  admin::SuspendedTransactions suspended_{stopped_, with_.clock};
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_TRANSACTION_PATH_H_
