// LedgerUpdate: one call of Update, which tells the checks what it does.
//
// Its body reads two keys of a ledger. It deletes or sets the second, signs the ledger, and
// publishes a message. The first key is only read, so two such calls can conflict without writing
// the same key (write skew). Some bodies give up at the end.
// With collections, a list has the last signatures.
//
// Thread-compatible. Lifetime: `process` lives whenever a method is called.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_LEDGER_UPDATE_H_
#define VIGIL_TESTS_SIMULATION_WORLD_LEDGER_UPDATE_H_

#include <array>
#include <cstdint>
#include <string>

#include "tests/simulation/node/process.h"
#include "tests/simulation/node/transaction_path.h"
#include "tests/simulation/world/operation.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class LedgerUpdate final : public TransactionPath::Call {
 public:
  // No other call has this `unique` number.
  LedgerUpdate(World& world, Process& process, uint64_t unique, std::string channel);

  void OnRunBegins() override;
  absl::Status Body(Transaction& transaction) override;
  void OnApplied(const Position& at) override;
  void OnProposed(const Position& read_at) override;
  void OnDone(const absl::StatusOr<Receipt>& receipt) override;

 private:
  absl::Status SignList(Transaction& transaction, SerialTransactions::Run& run);

  World& world_;
  Process& process_;
  std::array<std::string, 3> names_;
  const std::string channel_;
  const MonoTime invoked_;
  const bool deletes_;
  const bool gives_up_;
  int runs_ = 0;
  std::string text_;              // of the last run
  Operation* applied_ = nullptr;  // on this node
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_LEDGER_UPDATE_H_
