// The write of a batch, for WriteCommands and Async.
//
// A batch of LockGuard::Fenced waits for the Ack of its lock, and for that of the call. Usually
// one Ack promises both. But none promises a quorum and a number of replicas, so that takes
// three steps. The first is a Wait for nothing: it fails, with nothing applied, if the group has
// fewer replicas, or in a transaction.
//
//   kChecking ─▶ kWriting, with the lock's Ack ─▶ kWaiting, for the replicas
//
// Pure.
#ifndef VIGIL_INTERNAL_API_BATCH_WRITE_H_
#define VIGIL_INTERNAL_API_BATCH_WRITE_H_

#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "vigil/batch.h"
#include "vigil/internal/steps.h"
#include "vigil/items.h"

namespace vigil {

// The one Ack that is enough for `batch` and `asked`; nullopt: it takes a FencedWrite.
// REQUIRES: `asked` is resolved.
std::optional<Ack> AckOfBatch(const Batch& batch, Ack asked);

// That of SetMany.
Batch BatchOf(Items<std::pair<std::string_view, std::string_view>> entries,
              const SetManyOptions& options);

class FencedWrite final : public StepMachine {
 public:
  // REQUIRES: options.ack is resolved.
  FencedWrite(const Batch& batch, WriteOptions options);

  CallStep Start(MonoTime now) override;
  CallStep OnOutcome(absl::StatusOr<internal::Outcome> outcome,
                     MonoTime now) override;
  CallStep OnWaited(bool, MonoTime) override { return {}; }  // it never asks to
  CallStep Abort(absl::Status why) override;

  absl::StatusOr<BatchResult> result;

 private:
  enum class State { kChecking, kWriting, kWaiting };

  CallStep WaitFor(const LogPosition& write, MonoTime now) const;

  State state_ = State::kChecking;
  const Ack replicas_;
  const absl::Duration timeout_;
  SharedCommand write_;
  MonoTime deadline_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_API_BATCH_WRITE_H_
