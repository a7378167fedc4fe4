#include "vigil/internal/client/client_waits.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "vigil/internal/write/wait_loop.h"

namespace vigil {
namespace {

// The maximum number of waits that use a long poll. GrpcServer limits the number of concurrent
// calls on a connection, and long polls must leave room for other calls. Further waits send a short
// poll every kShortPollPause.
constexpr int kLongPollsMax = 24;
constexpr absl::Duration kShortPollPause = absl::Milliseconds(100);

}  // namespace

uint64_t ClientWaits::Begin(const CallStep& step, Done done) {
  absl::Status begun;
  {
    const MutexLock lock(mu_);
    if ((begun = stopped_ ? WaitCancelled() : worker_.Hold()).ok()) {
      const MonoTime due = step.kind == CallStep::kPause ? step.until : MonoTime{};
      waits_.emplace(++numbers_, Wait{step, std::move(done), due});
      worker_.Wake();
      return numbers_;
    }
  }
  done(begun);
  return 0;
}

void ClientWaits::Cancel(uint64_t number) {
  const MutexLock lock(mu_);
  if (!waits_.contains(number)) return;
  waits_.at(number).answer = WaitCancelled();
  worker_.Wake();
}

void ClientWaits::Stop() {
  {
    const MutexLock lock(mu_);
    stopped_ = true;
    for (auto& [number, wait] : waits_) wait.answer = WaitCancelled();
  }
  worker_.Stop();
  Run();
}

void ClientWaits::SetMaster(const std::string& address) {
  const MutexLock lock(mu_);
  if (std::exchange(master_, address) == address) return;
  // Cancel the polls to the old master. If it is frozen, its connections stay open and no error
  // comes.
  for (const auto& [number, wait] : waits_) {
    if (wait.call != 0) transport_.Cancel(wait.call);
  }
}

MonoTime ClientWaits::Run() {
  const MonoTime now = SystemClock().Mono();
  MonoTime next = Worker::kIdle;
  std::vector<Wait> ended;
  {
    const MutexLock lock(mu_);
    for (auto it = waits_.begin(); it != waits_.end();) {
      auto& [number, wait] = *it++;
      if (!wait.answer && wait.call == 0 && wait.due <= now) Poll(number, wait, now);
      if (!wait.answer && wait.call == 0) next = std::min(next, wait.due);
      if (!wait.answer) continue;
      if (wait.call != 0) transport_.Cancel(wait.call);
      ended.push_back(std::move(waits_.extract(number).mapped()));
    }
  }
  for (Wait& wait : ended) {
    wait.done(*wait.answer);
    worker_.Release();
  }
  return next;
}

void ClientWaits::Poll(uint64_t number, Wait& wait, MonoTime now) {
  const CallStep& step = wait.step;
  wait.due = std::min(step.until, now + kShortPollPause);
  if (step.kind == CallStep::kPause) {
    wait.answer = true;
  } else if (master_.empty()) {
    if (now >= step.until) wait.answer = absl::UnavailableError("no master was found in time");
  } else {
    const bool is_long = long_polls_ < kLongPollsMax;
    const absl::Duration time = std::clamp(is_long ? step.until - now : absl::Duration(),
                                           absl::ZeroDuration(), admin::kAwaitMax);
    admin::Request request =
        admin::AwaitRequest<admin::Access::kWrite>{step.command, time, now - step.since};
    if (step.command->kind == Command::Kind::kRead)
      request = admin::AwaitRequest<admin::Access::kRead>{step.command, time, now - step.since};
    wait.call = transport_.Call(master_, std::move(request), time + timeout_,
                                std::bind_front(&ClientWaits::OnAnswer, this, number, is_long));
    long_polls_ += is_long && wait.call != 0;
  }
}

void ClientWaits::OnAnswer(uint64_t number, bool was_long, const admin::RpcResult& result) {
  const MonoTime now = SystemClock().Mono();
  const MutexLock lock(mu_);
  long_polls_ -= was_long;
  if (!waits_.contains(number)) return;
  Wait& wait = waits_.at(number);
  wait.call = 0;
  worker_.Wake();
  if (wait.answer) return;
  const absl::Status& error = result.reply.status();
  if (error.ok()) {
    const bool ready = std::get<admin::AwaitReply>(*result.reply).ready;
    if (ready || now >= wait.step.until) wait.answer = ready;
  } else if (!result.IsTransient()) {
    wait.answer = error;
  } else if (now >= wait.step.until) {
    wait.answer = absl::UnavailableError(error.message());
  }
}

}  // namespace vigil
