#include "vigil/internal/watch/group_now.h"

#include <algorithm>

namespace vigil {

Now GroupNow::Ask(absl::Duration patience) {
  if (replicator_.master_epoch()) return Here();
  const uint64_t fence = replicator_.last_fence();
  const std::shared_ptr<Answer> answer = AskMaster();
  MutexLock lock(mu_);
  while (!*answer && answered_.WaitUntil(mu_, silent_since_ + patience)) {
  }
  return [this, answer, fence] { return Find(*answer, fence); };
}

Position GroupNow::End() const {
  // Read the last index before the history, so that the history contains the epoch of that index.
  const uint64_t last = engine_.last_index();
  return replicator_.log_facts().history.PositionAt(last);
}

std::shared_ptr<GroupNow::Answer> GroupNow::AskMaster() {
  const auto answer = std::make_shared<Answer>();
  {
    MutexLock lock(mu_);
    if (open_ >= kPendingReadIndexMax) return newest_;
    if (open_++ == 0) silent_since_ = clock_.Mono();
    newest_ = answer;
  }
  // Send a ReadIndex request, and use the end of this node's log when the request completes, even
  // if it fails. Without a deadline, it fails only if this node has become master or cannot
  // replicate. The end of its own log is then the best available answer.
  replicator_.AskRead(MonoTime::InfiniteFuture(),
                      [this, answer](const auto&) { OnAnswer(*answer); });
  return answer;
}

void GroupNow::OnAnswer(Answer& answer) {
  const Position end = End();
  {
    MutexLock lock(mu_);
    answer = end;
    --open_;
    silent_since_ = clock_.Mono();
    answered_.NotifyAll();
  }
  on_answer_();
}

std::optional<Position> GroupNow::Find(const Answer& answer, uint64_t fence_before) {
  std::optional<Position> now;
  {
    MutexLock lock(mu_);
    now = answer;
  }
  const uint64_t fence = replicator_.last_fence();
  if (fence == fence_before) return now;
  const History history = replicator_.log_facts().history;
  for (const auto& [epoch, first_index, leap] : history.entries()) {
    if (epoch.number != fence) continue;
    const Position before = history.PositionAt(first_index - 1);
    return now ? std::min(*now, before) : before;
  }
  return now;
}

}  // namespace vigil
