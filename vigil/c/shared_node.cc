#include "vigil/c/shared_node.h"

#include <exception>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace vigil::c {
namespace {

// A wait in flock(2) could not be cancelled.
constexpr absl::Duration kStandbyPeriod = absl::Milliseconds(50);
// Each try may load the data, and keeps other processes from theirs.
constexpr absl::Duration kTakeoverBackOff = absl::Seconds(1);
constexpr absl::Duration kReconnectPeriod = absl::Milliseconds(10);

absl::Status ClosedError() {
  return absl::CancelledError("the node is closed");
}

}  // namespace

absl::Status SharedNode::Open(absl::Duration timeout) {
  const absl::Status opened =
      Repeat(timeout, [this](Owner*, MonoTime deadline) -> Attempt {
        if (absl::Status s = TryToOwn(); !s.ok() || is_owner()) return {s};
        std::optional<OwnerConnection> connection;
        return attachment_.Connect(deadline, connection);
      });
  if (!opened.ok() || is_owner() || standby_.Wake()) return opened;
  return absl::ResourceExhaustedError("the process cannot start a thread");
}

absl::StatusOr<std::unique_ptr<SharedNode>> SharedNode::ForChild() const {
  if (closed_) return ClosedError();
  if (config_.dir.empty()) {
    return absl::FailedPreconditionError(
        "this node was opened before fork(), and a child can attach only to "
        "one with a data_dir; nothing was applied");
  }
  auto child = std::make_unique<SharedNode>(config_);
  const MutexLock lock(child->mutex_);
  child->takeover_ = absl::FailedPreconditionError(
      "it was forked after the node was opened, so keep its parent running");
  return child;
}

absl::Status SharedNode::Run(const ApiRequest& request, TakeResult take) {
  if (absl::Status s = request.Validate(); !s.ok()) return s;
  return Repeat(request.options.timeout,
                [&](Owner* owner, MonoTime deadline) -> Attempt {
                  if (owner == nullptr)
                    return attachment_.Run(request, deadline, take);
                  return {Execute(owner->node(), request,
                                  deadline - SystemClock().Mono(), take)};
                });
}

absl::StatusOr<int> SharedNode::Connect(absl::Duration timeout) {
  absl::StatusOr<int> socket;
  const absl::Status status =
      Repeat(timeout, [&](Owner* owner, MonoTime deadline) -> Attempt {
        if (owner != nullptr) return {(socket = owner->Connect()).status()};
        std::optional<OwnerConnection> connection;
        const Attempt attempt = attachment_.Connect(deadline, connection);
        if (connection) socket = std::move(*connection).Release();
        return attempt;
      });
  return status.ok() ? socket : status;
}

void SharedNode::StopStandby() {
  // Of two callers of Stop, only the first would wait for a takeover.
  const MutexLock lock(closing_);
  standby_.Stop();
}

absl::Status SharedNode::Close() {
  const MutexLock lock(closing_);
  if (closed_.exchange(true)) return outcome_;
  standby_.Stop();
  const std::unique_ptr<Owner> owner(owner_.exchange(nullptr));
  if (owner != nullptr) outcome_ = owner->Close();  // ends the calls that wait
  while (const int calls = calls_) calls_.wait(calls);
  attachment_.CloseIdle();
  return outcome_;
}

absl::Status SharedNode::Repeat(
    absl::Duration timeout,
    absl::FunctionRef<Attempt(Owner*, MonoTime)> attempt) {
  ++calls_;
  const absl::Cleanup end = [this] {
    if (--calls_ == 0 && closed_) calls_.notify_all();
  };
  const MonoTime deadline = SystemClock().Mono() + timeout;
  for (bool first = true;; first = false) {
    // In this order: Close takes the owner away after it has set closed_.
    Owner* const owner = owner_;
    if (closed_) return ClosedError();
    const Attempt last = attempt(owner, deadline);
    if (!last.repeat) return last.status;
    if (first)
      continue;  // it may only have had a connection to an earlier owner
    if (SystemClock().Mono() >= deadline) return NoOwnerError(last.status);
    absl::SleepFor(kReconnectPeriod);
  }
}

absl::Status SharedNode::NoOwnerError(const absl::Status& last) {
  const MutexLock lock(mutex_);
  return absl::UnavailableError(
      absl::StrCat("no process serves data_dir '", config_.dir, "' (",
                   last.message(), "); nothing was applied",
                   takeover_.ok() ? "" : ". This process cannot take over: ",
                   takeover_.message()));
}

absl::Status SharedNode::TryToOwn() {
  absl::StatusOr<std::unique_ptr<Owner>> opened = Owner::TryOpen(config_);
  if (!opened.ok() || *opened == nullptr) return opened.status();
  on_owned_();
  owner_ = opened->release();
  attachment_.CloseIdle();
  return absl::OkStatus();
}

MonoTime SharedNode::StandBy() {
  absl::Status tried;
  try {
    tried = TryToOwn();
  } catch (const std::exception&) {  // no memory, so no message
    tried = absl::ResourceExhaustedError("");
  }
  const MutexLock lock(mutex_);
  takeover_ = tried;
  if (is_owner()) return Worker::kIdle;
  return SystemClock().Mono() +
         (tried.ok() ? kStandbyPeriod : kTakeoverBackOff);
}

}  // namespace vigil::c
