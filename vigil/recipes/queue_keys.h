// QueueKeys: the keys of one Queue, and the moves of a job between them.
//
//   Push ─────────────────▶ queue:ready:NAME ── Take ─▶ pending there ── Remove ─▶ gone
//     │ with a delay          ▲ due      ▲                 │ Fail: Retry, or the lease is over
//     ▼                       │          └─────────────────┤
//   queue:delayed:NAME, queue:due:NAME ◀───────────────────┤
//                               queue:ready:NAME:dead ◀────┘ the last attempt
//
// `ready` and `delayed` are streams, and `due` sorts the ids of `delayed` by time. Each attempt
// is a new entry, so the id that a former worker has names nothing. The upper line takes no
// transactions, so workers on different nodes do not conflict.
//
// Lifetime: the target and the options outlive it.
#ifndef VIGIL_RECIPES_QUEUE_KEYS_H_
#define VIGIL_RECIPES_QUEUE_KEYS_H_

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "vigil/recipes/queue.h"
#include "vigil/types/sorted_set.h"
#include "vigil/types/stream.h"

namespace vigil::recipes {

inline constexpr char kDeadLettersSuffix[] = ":dead";

class QueueKeys {
 public:
  // `target` is a store or a transaction.
  QueueKeys(WriteCommands& target, const std::string& name,
            const QueueOptions& options);
  // Runs `body` on these keys, as one transaction.
  absl::Status Update(
      Store& store,
      absl::FunctionRef<absl::Status(const QueueKeys&)> body) const;

  // Below, kNotFound means that there is no such job.
  absl::StatusOr<Queue::Job> Take() const;
  absl::Status Remove(StreamId id) const;
  absl::Status Extend(StreamId id) const;
  absl::StatusOr<Queue::Counts> Count() const;
  // A job whose lease is over, and one whose delay is.
  absl::StatusOr<StreamId> FindExpired() const;
  absl::StatusOr<StreamId> FindDue() const;
  // Returns when Take, FindExpired or FindDue may succeed, or after `wait`.
  absl::Status Await(absl::Duration wait) const;

  // REQUIRES: a transaction, except for Add without a delay.
  absl::Status Add(std::string_view data, int attempt,
                   absl::Duration delay = {}) const;
  absl::Status Fail(StreamId id, absl::Duration delay) const;
  absl::Status RequeueExpired() const;
  absl::Status PromoteDue() const;

 private:
  template <typename Options = AckOptions>
  Options Acked(Options with = {}) const {
    with.ack = options_.ack;
    with.timeout = options_.timeout;
    return with;
  }
  absl::StatusOr<StreamId> Append(const StreamHandle<>& stream,
                                  std::string_view data, int attempt) const;

  const std::string name_;
  const QueueOptions& options_;
  const StreamHandle<> ready_, delayed_, dead_;
  const SortedSetHandle<> due_;
  const ConsumerGroupHandle<> workers_;
};

}  // namespace vigil::recipes

#endif  // VIGIL_RECIPES_QUEUE_KEYS_H_
