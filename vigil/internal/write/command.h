// What the library does with a Command (engine/command/command.h) on its way to the engine,
// and with its Outcome on the way back.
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

// A command as it is sent: a tuple of its members. The leader of its receipt travels beside it.
std::string EncodeCommand(const Command& command);
// For each command that comes from the network. kInvalidArgument: `bytes` is not a command.
// kUnimplemented: it has members or arguments that this version does not know.
absl::StatusOr<SharedCommand> DecodeCommand(std::string bytes, uint64_t receipt_leader = 0);
// At least the size of a copy, in memory and on the wire.
size_t BytesOf(const Command& command);

// Calls `visit` for each key that the command names, whatever it does to it.
void ForEachKey(const Command& command, absl::FunctionRef<void(const KeyName&)> visit);
// Whether its result is what it takes away (engine::Rule::kPops).
bool IsPop(const Command& command);
// Whether a dry run leaves it to the master (engine::Rule::kOnMaster).
bool RunsOnMaster(const Command& command);

// Completes `outcome` for the caller, when the wait for the Ack has ended with `receipt`.
// A pop returns its elements in any case, since it may yet be committed. A transaction that
// has popped fails like any other, because it may have written more. The bytes of `command`
// are not read.
absl::Status Conclude(const Command& command, const absl::StatusOr<Receipt>& receipt,
                      Outcome& outcome);

// Moves the outcome of `from`, if it has one, and returns its status.
inline absl::Status TakeOutcome(absl::StatusOr<Outcome>&& from, Outcome& to) {
  if (from.ok()) to = *std::move(from);
  return from.status();
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_COMMAND_H_
