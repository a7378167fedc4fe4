// Functions that encode, decode and inspect a Command (engine/command/command.h) on its way to the
// engine, and that complete its Outcome for the caller.
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_COMMAND_H_
#define VIGIL_INTERNAL_WRITE_COMMAND_H_

#include <cstddef>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/command/requests.h"
#include "engine/draft/limits.h"
#include "vigil/internal/steps.h"

namespace vigil {

using engine::CheckDatabase;
using internal::Command;
using internal::Outcome;

// Returns the wire form of a command, which is a tuple of its members. `receipt.leader` is not
// included, and must be sent separately.
std::string EncodeCommand(const Command& command);
// Decodes and validates a command from the network. Returns kInvalidArgument if `bytes` is not a
// command, and kUnimplemented if the command has members or arguments that this version does not
// know.
absl::StatusOr<SharedCommand> DecodeCommand(std::string bytes, uint64_t receipt_leader = 0);
// Returns an upper bound on the size of a copy of `command`, both in memory and on the wire.
size_t BytesOf(const Command& command);

// Calls `visit` for each key that the command names, whether the key is read or written.
void ForEachKey(const Command& command, absl::FunctionRef<void(const KeyName&)> visit);
// Returns true if the command removes data and returns that data (engine::Rule::kPops).
bool IsPop(const Command& command);
// Returns true if a dry run skips the command and leaves it to the master
// (engine::Rule::kOnMaster).
bool RunsOnMaster(const Command& command);

// Completes `outcome` and returns the status for the caller. `receipt` is the result of the wait
// for the Ack. A pop returns its elements even if the wait failed, because the pop may still be
// committed. A transaction that contains a pop returns the error like any other transaction,
// because it may have made other writes. Does not read the bytes that `command` points to.
absl::Status Conclude(const Command& command, const absl::StatusOr<Receipt>& receipt,
                      Outcome& outcome);

// Moves the outcome in `from`, if there is one, into `to`. Returns the status of `from`.
inline absl::Status TakeOutcome(absl::StatusOr<Outcome>&& from, Outcome& to) {
  if (!from.ok()) return from.status();
  to = *std::move(from);
  return absl::OkStatus();
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_COMMAND_H_
