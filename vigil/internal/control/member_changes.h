// MemberChanges: waits for the answers to changes of members, and ends waits
// that are cancelled or overdue.
//
// Thread-safety: thread-safe. Each answer is given once, from any thread, under
// no lock, and must not block.
// Lifetime: `ask` is not called after Stop(). It may answer even after this
// object is destroyed.
#ifndef VIGIL_INTERNAL_CONTROL_MEMBER_CHANGES_H_
#define VIGIL_INTERNAL_CONTROL_MEMBER_CHANGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "replication/protocol/change_request.h"
#include "vigil/internal/tasks/cancellable.h"
#include "vigil/internal/tasks/deadline_timer.h"
#include "vigil/internal/tasks/executor.h"

namespace vigil {

class MemberChanges final : public Cancellable,
                            public std::enable_shared_from_this<MemberChanges> {
 public:
  using Answer = std::function<void(const absl::Status&)>;
  // As Replicator::ChangeMembers.
  using Ask = std::function<void(const replication::ChangeRequest& request,
                                 MonoTime deadline, Answer answer)>;

  // `executor` is used only to find overdue answers.
  MemberChanges(Executor& executor, const Clock& clock, Ask ask)
      : clock_(clock),
        ask_(std::move(ask)),
        late_(executor, clock, [this](MonoTime due) { return EndLate(due); }) {}

  // Returns the number for Cancel(). The answer is that of `ask`, or
  // kCancelled or kDeadlineExceeded: then the outcome is unknown.
  uint64_t Begin(const replication::ChangeRequest& request,
                 absl::Duration timeout, Answer answer);
  // Like Begin, but waits for the answer.
  absl::Status Make(const replication::ChangeRequest& request,
                    absl::Duration timeout);

  // Ends the wait, not the change.
  void Cancel(uint64_t number) override;
  // Answers kCancelled to all who wait, and to later calls. Idempotent.
  void Stop();

 private:
  struct Waiting {
    MonoTime deadline;
    Answer answer;
  };
  void Finish(uint64_t number, const absl::Status& status);
  bool EndLate(MonoTime due);

  const Clock& clock_;
  const Ask ask_;
  Mutex mu_;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t begun_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint64_t, Waiting> waiting_ ABSL_GUARDED_BY(mu_);
  DeadlineTimer late_;  // last: it uses the rest
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_MEMBER_CHANGES_H_
