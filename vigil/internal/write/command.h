// Functions that encode, decode and inspect a Command (engine/command/command.h) on its way to the
// engine, and that complete its Outcome for the caller.
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_COMMAND_H_
#define VIGIL_INTERNAL_WRITE_COMMAND_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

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

// Returns the wire form of a command, which is a tuple of its members. `receipt.leader`,
// `versions`, and whatever `ack` waits for beyond DurabilityOf(ack), are not included, and must be sent separately.
std::string EncodeCommand(const Command& command);
// Decodes and validates a command from the network. Returns kInvalidArgument if `bytes` is not a
// command, and kUnimplemented if the command has members or arguments that this version does not
// know. If `ack` is given, it replaces the encoded Ack.
absl::StatusOr<SharedCommand> DecodeCommand(std::string bytes, uint64_t receipt_leader = 0,
                                            bool awaits_in_sync = false,
                                            std::optional<Ack> ack = {},
                                            std::vector<Version> versions = {});
// Returns an upper bound on the size of `command` including the keys, arguments and value that it
// points to, both in memory and on the wire.
size_t BytesOf(const Command& command);

// Calls `visit` for each key that the command names, whether the key is read or written.
void ForEachKey(const Command& command, absl::FunctionRef<void(const KeyName&)> visit);
// Returns true if the command removes data and returns that data (engine::Rule::kPops).
bool IsPop(const Command& command);
// The Redis port forwards its commands, scripts included, as a call of a built-in procedure.
bool CallsBuiltInProcedure(const Command& command);
// Returns true if the command, once it has popped elements, waits beyond its time-out until the group
// has kept or undone it. An error could lose the elements, and an OK could deliver them twice. That
// holds for the default Ack. A caller that names an Ack gets the elements at the time-out.
bool AwaitsFate(const Command& command);
// Returns true if a forwarded command may succeed before it has reached the caller's node. That
// holds if an error would discard what the command has taken, such as an element, a lock or a job.
// It also holds for a cache's write, which takes effect in its own process at once, and for a
// command that writes nothing, such as a Wait.
bool MayGoUnseen(const Command& command);
// Returns true if the command is executed only when its transaction commits on the master
// (engine::Rule::kOnMaster). A replica or client first runs a transaction without applying it, to
// collect its reads and writes. That run merely records such a command, and gives it no result.
bool RunsOnMaster(const Command& command);
// Returns true if the command uses keys that it does not name (engine::Rule::kAnyKey).
bool UsesAnyKey(const Command& command);

// Completes `outcome` and returns the status for the caller. `receipt` is the result of waiting for
// the write to become as durable as the caller asked for (its Ack).
//
// If that wait failed, its error is normally returned. A pop's removal may still be committed, so its
// elements must reach the caller. A pop with a named Ack therefore returns OK, and the error of a
// default pop carries the elements (UnconfirmedResultOf()). A transaction that contains a pop returns
// the error, because the caller must learn that its other writes are unconfirmed.
//
// The keys and values that `command` points to are not read, and may already have been freed.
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
