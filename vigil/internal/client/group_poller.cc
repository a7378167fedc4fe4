#include "vigil/internal/client/group_poller.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

namespace vigil {
namespace {

// The time that a poll may take in addition to the time that the node waits for news. It allows for
// a handshake on a busy machine.
constexpr absl::Duration kAnswerTimeMax = absl::Seconds(2);
// The bounds of the pause after a failed poll. The pause doubles with each further failure.
constexpr absl::Duration kPauseMin = absl::Milliseconds(5);
constexpr absl::Duration kPauseMax = absl::Milliseconds(250);

absl::Status ClientClosed() {
  return absl::CancelledError("the client is closing; nothing was changed");
}

}  // namespace

GroupPoller::GroupPoller(const ClientOptions& options, admin::AdminTransport& transport,
                         Scheduler& scheduler, ClientCallbacks& callbacks, OnRoute on_route)
    : transport_(transport),
      callbacks_(callbacks),
      on_route_(std::move(on_route)),
      view_(options.addresses, options.group),
      job_(scheduler, [this] { return BeginPolls(); }) {}

void GroupPoller::Stop() {
  job_.Stop();
  MutexLock lock(mu_);
  stopped_ = true;
  changed_.NotifyAll();
}

MonoTime GroupPoller::BeginPolls() {
  callbacks_.Retry();
  const MonoTime now = SystemClock().Mono();
  MonoTime next = Scheduler::kIdle;
  std::vector<std::pair<std::string, admin::PollRequest>> due;
  std::vector<std::string> gone;
  {
    MutexLock lock(mu_);
    const std::vector<std::string> addresses = view_.addresses();
    for (const std::string& address : addresses) {
      Poll& poll = polls_[address];
      if (poll.in_flight) continue;
      poll.in_flight = poll.due <= now;
      if (poll.in_flight) due.emplace_back(address, poll.request);
      if (!poll.in_flight) next = std::min(next, poll.due);
    }
    for (const auto& [address, poll] : polls_) {
      if (!poll.in_flight && std::ranges::count(addresses, address) == 0) gone.push_back(address);
    }
    for (const std::string& address : gone) polls_.erase(address);
  }
  for (const std::string& address : gone) transport_.Disconnect(address);
  for (const auto& each : due) {
    const auto& [address, request] = each;
    transport_.Call(
        address, request,
        kAnswerTimeMax + (request.run == 0 ? absl::ZeroDuration() : request.kWaitMax),
        [this, at = each.first](admin::RpcResult result) { OnAnswer(at, std::move(result)); });
  }
  return next;
}

void GroupPoller::OnAnswer(const std::string& address, admin::RpcResult result) {
  MutexLock lock(mu_);
  if (stopped_) return;
  Poll& poll = polls_[address];
  const absl::Duration pause = std::clamp(2 * poll.pause, kPauseMin, kPauseMax);
  poll = {.due = SystemClock().Mono() + pause, .pause = pause};
  if (result.reply.ok()) {
    const auto& reply = std::get<admin::PollReply>(*result.reply);
    if (view_.OnReport(address, reply.report)) {
      poll = {.request = {reply.run, reply.version, reply.next_event}};
      callbacks_.OnEvents(reply);
    }
  } else {
    const absl::Status& why = result.reply.status();
    const bool refused = absl::IsUnauthenticated(why) || absl::IsUnimplemented(why);
    view_.OnFailure(address, refused ? why : absl::UnavailableError(why.message()),
                    result.tentative);
  }
  view_.ListSeeds([this](const std::string& seed) { return transport_.List(seed); });
  on_route_(view_.route());
  callbacks_.OnTopology(view_.topology());
  changed_.NotifyAll();
  job_.Wake();
}

absl::Status GroupPoller::AwaitAnswer(MonoTime deadline) {
  MutexLock lock(mu_);
  for (bool in_time = true;; in_time = changed_.WaitUntil(mu_, deadline)) {
    if (stopped_) return ClientClosed();
    const absl::Status any = view_.Choose({.or_any = true}).address.status();
    if ((any.ok() && !view_.seeks_group()) || view_.asked_all() || !in_time) return any;
  }
}

absl::Status GroupPoller::SleepUntil(MonoTime deadline) {
  MutexLock lock(mu_);
  while (!stopped_ && changed_.WaitUntil(mu_, deadline)) continue;
  return stopped_ ? ClientClosed() : absl::OkStatus();
}

absl::StatusOr<std::string> GroupPoller::AwaitAddress(const CallTarget& target, MonoTime deadline) {
  MutexLock lock(mu_);
  for (bool in_time = true;; in_time = changed_.WaitUntil(mu_, deadline)) {
    if (stopped_) return ClientClosed();
    const GroupView::Choice choice = view_.Choose(target);
    if (!choice.worth_waiting || !in_time) return choice.address;
  }
}

bool GroupPoller::HasFailed(const std::string& address) const {
  MutexLock lock(mu_);
  return view_.HasFailed(address);
}

Topology GroupPoller::topology() const {
  MutexLock lock(mu_);
  return view_.topology();
}

uint64_t GroupPoller::command_bytes_max() const {
  MutexLock lock(mu_);
  return view_.command_bytes_max();
}

bool GroupPoller::refuses_quorum_acks() const {
  MutexLock lock(mu_);
  return view_.refuses_quorum_acks();
}

bool GroupPoller::lacks_quorum() const {
  MutexLock lock(mu_);
  return view_.lacks_quorum();
}

}  // namespace vigil
