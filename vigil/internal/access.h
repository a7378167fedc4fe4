// Access: gives the library access to the private members of the API's classes.
#ifndef VIGIL_INTERNAL_ACCESS_H_
#define VIGIL_INTERNAL_ACCESS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/command/requests.h"
#include "vigil/async.h"
#include "vigil/batch.h"
#include "vigil/types/handle.h"
#include "vigil/values.h"
#include "vigil/write_commands.h"

namespace vigil::internal {

struct Access {
  // --- The entry point of all blocking commands.

  static Ack Resolve(const WriteCommands& target, Ack ack, Ack of_call = kOfferedAck) {
    return internal::Resolve(ack, target.default_ack_, of_call);
  }
  static absl::Duration Resolve(const WriteCommands& target,
                                const std::optional<Duration>& timeout) {
    return internal::Resolve(timeout, target.default_timeout_);
  }
  // Replaces Ack::kDefault in `command`, and executes the command. `outcome` is valid only if the
  // result is OK.
  static absl::Status ExecuteInPlace(WriteCommands& target, Command& command, Outcome& outcome) {
    command.ack = Resolve(target, command.ack);
    return target.ExecuteCommand(command, outcome);
  }
  static absl::Status Execute(WriteCommands& target, Command command, Outcome& outcome) {
    return ExecuteInPlace(target, command, outcome);
  }
  template <typename Result>
  static absl::StatusOr<Result> Execute(WriteCommands& target, Request&& request) {
    Outcome outcome;
    absl::Status status = ExecuteInPlace(target, request.command(), outcome);
    if (!status.ok()) return status;
    return outcome.AsStatusOr<Result>();
  }

  // --- Constructors of AsyncOperation. The first is for a call that was refused or cannot be
  // cancelled, and the second for a cancellable call.

  static AsyncOperation Operation(absl::Status status) {
    AsyncOperation operation;
    operation.status_ = std::move(status);
    return operation;
  }
  static AsyncOperation Operation(std::weak_ptr<Cancellable> waits, uint64_t number) {
    AsyncOperation operation;
    operation.waits_ = std::move(waits);
    operation.number_ = number;
    return operation;
  }

  // --- Batches, handles and values.

  static Batch& Add(Batch& batch, Command command) {
    command.ack = Ack::kMemory;  // Only the Ack of the whole batch applies.
    TupleWriter(batch.commands_).Add(command);
    ++batch.size_;
    for (const Version& version : command.versions) {
      const auto known = std::ranges::find(batch.versions_, version.epoch_id, &Version::epoch_id);
      if (known == batch.versions_.end()) {
        batch.versions_.push_back(version);
      } else {
        known->index = std::max(known->index, version.index);
      }
    }
    return batch;
  }
  // Returns the command that writes `batch`. The command points into `batch`.
  static Command CommandOf(const Batch& batch, const WriteOptions& options,
                           absl::Duration default_timeout) {
    Command command =
        internal::CommandOf(kBatchRule, options, default_timeout, {}, batch.commands_);
    command.versions = batch.versions_;
    return command;
  }
  static auto& FenceAck(MaybeConst<Batch> auto& batch) { return batch.fence_ack_; }
  static auto& Decoders(MaybeConst<Batch> auto& batch) { return batch.decoders_; }
  static auto& Refusal(MaybeConst<Batch> auto& batch) { return batch.refusal_; }

  static WriteCommands& BlockingTarget(const Handle& handle) { return *handle.blocking_; }
  static bool IsBlocking(const Handle& handle) { return handle.blocking_ != nullptr; }
  static Async& AsyncTarget(const Handle& handle) { return *handle.async_; }

  static Values NewValues(size_t size) { return Values(size); }
  static void Put(Values& values, size_t i, const ValueView& found) { values.Put(i, found); }
};

}  // namespace vigil::internal

#endif  // VIGIL_INTERNAL_ACCESS_H_
