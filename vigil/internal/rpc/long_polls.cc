#include "vigil/internal/rpc/long_polls.h"

#include <algorithm>

namespace vigil::admin {

bool LongPolls::Add(const PollRequest& request, Answer answer) {
  if (!worker_.Hold().ok()) return false;
  MutexLock lock(mu_);
  waiting_.push_back({request, SystemClock().Mono() + PollRequest::kWaitMax, std::move(answer)});
  worker_.Wake();
  return true;
}

void LongPolls::OnEvent(Event event) {
  {
    MutexLock lock(mu_);
    if (events_.size() == kEventsMax) events_.pop_front();
    events_.push_back(std::move(event));
    ++next_event_;
  }
  OnChange();
}

void LongPolls::OnChange() {
  MutexLock lock(mu_);
  ++version_;
  if (!waiting_.empty()) worker_.Wake();
}

PollReply LongPolls::ReplyTo(const PollRequest& request) const {
  const uint64_t seen = request.run == run_ ? std::min(request.next_event, next_event_) : 0;
  const uint64_t count = std::min<uint64_t>(next_event_ - seen, events_.size());
  return {.run = run_,
          .version = version_,
          .next_event = next_event_,
          .events = {events_.end() - static_cast<ptrdiff_t>(count), events_.end()}};
}

MonoTime LongPolls::AnswerDue() {
  const MonoTime now = SystemClock().Mono();
  MonoTime next = Worker::kIdle;
  std::vector<std::pair<Answer, PollReply>> due;
  {
    MutexLock lock(mu_);
    for (Waiting& each : std::exchange(waiting_, {})) {
      if (each.due <= now || each.request.run != run_ || each.request.version != version_) {
        due.emplace_back(std::move(each.answer), ReplyTo(each.request));
      } else {
        next = std::min(next, each.due);
        waiting_.push_back(std::move(each));
      }
    }
  }
  if (due.empty()) return next;
  // Build the report after reading version_, so that the report is at least as new as that version.
  const NodeReport report = report_();
  for (auto& [answer, reply] : due) {
    reply.report = report;
    answer(std::move(reply));
    worker_.Release();
  }
  return next;
}

}  // namespace vigil::admin
