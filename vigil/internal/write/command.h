// What the library does with a Command (vigil/internal/command.h): it translates it for
// the engine, or copies it in order to forward it.
#ifndef VIGIL_INTERNAL_WRITE_COMMAND_H_
#define VIGIL_INTERNAL_WRITE_COMMAND_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/engine.h"
#include "vigil/internal/command.h"
#include "vigil/internal/write/outcome.h"

namespace vigil {

using internal::Command;
using internal::Operation;
using internal::OperationList;

// kInvalidArgument: there is no such database.
absl::Status CheckDatabase(int database, int databases);

// What a replica sends for a mutation of its proposal (engine/transaction/transaction.h).
Operation ProposedOperation(const engine::Mutation& mutation);

// A command in the engine's terms: its databases are checked, and its expiry
// times are absolute. Lifetime: the command must outlive it.
class PreparedCommand {
 public:
  using Now = absl::FunctionRef<WallTime()>;

  // `databases`: how many there are. REQUIRES: the command is not a kWait.
  PreparedCommand(const Command& command, int databases, const Clock& clock)
      : PreparedCommand(command, databases, [&clock] { return clock.Wall(); }) {
  }
  // `now` is called only if a time is needed.
  PreparedCommand(const Command& command, int databases, Now now)
      : command_(command), databases_(databases), status_(Prepare(now)) {}

  // kInvalidArgument: an argument is out of range, or this version does not
  // know the command.
  const absl::Status& status() const { return status_; }

  // Returns the index of the record, or 0 if nothing changed. Fills in
  // `outcome`, except for its receipt. The other arguments and the errors are
  // those of Engine::Mutate. REQUIRES: status().ok().
  absl::StatusOr<uint64_t> ApplyTo(engine::Engine& engine, MonoTime deadline,
                                   engine::DedupEntry* dedup,
                                   Outcome& outcome) const;
  absl::StatusOr<Outcome> ApplyTo(engine::Transaction& transaction) const;

  // Puts a new transaction into the state in which another made this proposal.
  // kAborted: what that has read has changed.
  absl::Status Resume(engine::Transaction& transaction) const;

  // For a kRead, on any node.
  absl::StatusOr<Outcome> ReadFrom(engine::Engine& engine) const;

  // Makes a batch fail as if a condition of it did not hold.
  void AddFailingCheck();

 private:
  std::vector<int> FlushedDatabases() const;
  absl::Status Prepare(Now now);
  absl::Status PrepareOne(const Operation& operation, Now now);
  absl::Status PrepareBatch(WallTime now);

  const Command& command_;
  const int databases_;
  engine::Mutation one_;
  std::vector<engine::Mutation> batch_;
  const absl::Status status_;  // last: Prepare() fills in the rest
};

// Returns a command that owns all that it refers to: a copy of `command`, or
// `command` with `operations` instead of its own.
std::shared_ptr<const Command> CopyCommand(const Command& command);
std::shared_ptr<const Command> OwningCommand(const Command& command,
                                             OperationList operations);

// Calls visit(operation) for each operation of the command.
template <typename Visit>
void ForEachOperation(const Command& command, Visit visit) {
  if (command.batch != nullptr) {
    for (size_t i = 0; i < command.batch->size(); ++i)
      visit((*command.batch)[i]);
  } else if (command.has_one_operation()) {
    visit(command.operation);
  }
}

// Calls `visit` for each key that the command names, whatever it does to it.
void ForEachKey(const Command& command,
                absl::FunctionRef<void(const KeyName&)> visit);

// Whether it is one operation whose result is what it takes away (engine::Rule::kPops).
bool IsPop(const Command& command);

// About the size of a copy, in memory and on the wire.
size_t BytesOf(const Command& command);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_COMMAND_H_
