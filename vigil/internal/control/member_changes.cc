#include "vigil/internal/control/member_changes.h"

#include <algorithm>
#include <future>
#include <utility>
#include <vector>

namespace vigil {
namespace {

constexpr absl::Duration kTimeoutMax = absl::Hours(24);

absl::Status ChangeUnanswered() {
  return absl::DeadlineExceededError(
      "no answer came in time, perhaps because the disk hangs; it is unknown "
      "whether the change was made");
}

absl::Status GivenUp(const char* why) {
  return absl::CancelledError(std::string(why) +
                              "; it is unknown whether the change was made");
}

}  // namespace

uint64_t MemberChanges::Begin(const replication::ChangeRequest& request,
                              absl::Duration timeout, Answer answer) {
  const MonoTime deadline =
      clock_.Mono() + std::clamp(timeout, absl::ZeroDuration(), kTimeoutMax);
  uint64_t number = 0;
  {
    const MutexLock lock(mu_);
    if (!stopped_) {
      number = ++begun_;
      waiting_.emplace(number, Waiting{deadline, std::move(answer)});
    }
  }
  if (number == 0) {
    answer(absl::CancelledError(
        "the node is being destroyed; nothing was changed"));
    return number;
  }
  late_.Began();
  ask_(request, deadline,
       [weak = weak_from_this(), number](const absl::Status& status) {
         if (const auto self = weak.lock()) self->Finish(number, status);
       });
  return number;
}

absl::Status MemberChanges::Make(const replication::ChangeRequest& request,
                                 absl::Duration timeout) {
  const auto made = std::make_shared<std::promise<absl::Status>>();
  std::future<absl::Status> answer = made->get_future();
  timeout = std::clamp(timeout, absl::ZeroDuration(), kTimeoutMax);
  const uint64_t number =
      Begin(request, timeout,
            [made](const absl::Status& status) { made->set_value(status); });
  const auto patience =
      absl::ToChronoMilliseconds(timeout + DeadlineTimer::kGrace);
  if (answer.wait_for(patience) == std::future_status::timeout)
    Finish(number, ChangeUnanswered());
  return answer.get();
}

void MemberChanges::Finish(uint64_t number, const absl::Status& status) {
  Answer answer;
  {
    const MutexLock lock(mu_);
    const auto waiting = waiting_.extract(number);
    if (waiting.empty()) return;
    answer = std::move(waiting.mapped().answer);
  }
  answer(status);
}

bool MemberChanges::EndLate(MonoTime due) {
  std::vector<uint64_t> late;
  bool any = false;
  {
    const MutexLock lock(mu_);
    any = !waiting_.empty();
    for (const auto& [number, waiting] : waiting_) {
      if (waiting.deadline <= due) late.push_back(number);
    }
  }
  for (const uint64_t number : late) Finish(number, ChangeUnanswered());
  return any;
}

void MemberChanges::Cancel(uint64_t number) {
  Finish(number, GivenUp("the change was cancelled"));
}

void MemberChanges::Stop() {
  std::map<uint64_t, Waiting> waiting;
  {
    const MutexLock lock(mu_);
    stopped_ = true;
    waiting.swap(waiting_);
  }
  for (const auto& [number, each] : waiting)
    each.answer(GivenUp("the node is being destroyed"));
}

}  // namespace vigil
