#include "vigil/c/node_handle.h"

#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace vigil::c {
namespace {

constexpr absl::Duration kReconnectPeriod = absl::Milliseconds(10);

constexpr char kSharingAdvice[] =
    "To use one node in several processes, open it everywhere with shared=True in Python, or with "
    "`shared yes` in C";

absl::Status ClosedError() { return absl::CancelledError("the node is closed"); }

}  // namespace

absl::Status NodeHandle::Open() {
  if (!config_.sharing.shared) return Embed();
  if (absl::Status s = monitor_.Start(); !s.ok()) return s;
  if (config_.sharing.open_timeout == absl::ZeroDuration()) return absl::OkStatus();
  const MonoTime deadline = SystemClock().Mono() + config_.sharing.open_timeout;
  while (!monitor_.outcome() && SystemClock().Mono() < deadline)
    absl::SleepFor(absl::Milliseconds(2));
  const absl::Status attached = monitor_.outcome().value_or(absl::OkStatus());
  if (!attached.ok()) Close().IgnoreError();
  return attached;
}

absl::Status NodeHandle::Embed() {
  absl::StatusOr<std::unique_ptr<Owner>> owner = Owner::TryListen(config_, OwnerKind::kApplication);
  if (!owner.ok()) return owner.status();
  if (*owner == nullptr) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the directory '", config_.dir, "' is in use by another node. ", kSharingAdvice));
  }
  if (absl::Status s = (*owner)->Open(); !s.ok()) return s;
  owner_ = owner->release();
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<NodeHandle>> NodeHandle::ForChild() const {
  if (closed_) return ClosedError();
  if (!config_.sharing.shared) {
    return absl::FailedPreconditionError(absl::StrCat(
        "this node was opened before fork(), so nothing was applied. ", kSharingAdvice));
  }
  return std::make_unique<NodeHandle>(config_);
}

absl::Status NodeHandle::Run(const ApiRequest& request, TakeResult take) {
  if (absl::Status s = request.Validate(); !s.ok()) return s;
  return Repeat(request.options.timeout, [&](Owner* owner, MonoTime deadline) -> Attempt {
    if (owner == nullptr) return attachment_.Run(request, deadline, take);
    return {owner->Run(request, deadline, take)};
  });
}

absl::StatusOr<int> NodeHandle::Connect(absl::Duration timeout) {
  absl::StatusOr<int> socket;
  const absl::Status status = Repeat(timeout, [&](Owner* owner, MonoTime deadline) -> Attempt {
    if (owner != nullptr) return {(socket = owner->Connect()).status()};
    std::optional<OwnerConnection> connection;
    const Attempt attempt = attachment_.Connect(deadline, connection);
    if (connection) socket = std::move(*connection).Release();
    return attempt;
  });
  return status.ok() ? socket : status;
}

absl::Status NodeHandle::WithOwner(absl::FunctionRef<absl::Status(Owner&)> work) {
  if (config_.sharing.shared) {
    return absl::FailedPreconditionError(
        "the calls of a cache need a node in this process. Open the node without `shared yes`, or "
        "send the CACHE commands through vigil_connect");
  }
  return Repeat(absl::ZeroDuration(),
                [&](Owner* owner, MonoTime) -> Attempt { return {work(*owner)}; });
}

absl::Status NodeHandle::Close() {
  const MutexLock lock(closing_);
  if (closed_.exchange(true)) return outcome_;
  monitor_.Stop();
  const std::unique_ptr<Owner> owner(owner_.exchange(nullptr));
  if (owner != nullptr) outcome_ = owner->Close();  // Also cancels the waiting calls.
  while (const int calls = calls_) calls_.wait(calls);
  attachment_.CloseIdle();
  return outcome_;
}

absl::Status NodeHandle::Repeat(absl::Duration timeout,
                                absl::FunctionRef<Attempt(Owner*, MonoTime)> attempt) {
  ++calls_;
  const absl::Cleanup end = [this] {
    if (--calls_ == 0 && closed_) calls_.notify_all();
  };
  const MonoTime deadline = SystemClock().Mono() + timeout;
  for (bool first = true;; first = false) {
    // A null owner_ means either that another process runs the node, or that Close has cleared the
    // pointer. Close sets closed_ first, so checking closed_ after this read rules out the second
    // case.
    Owner* const owner = owner_;
    if (closed_) return ClosedError();
    // For a shared node, make sure that the thread that restarts the host process is running. A
    // forked child starts that thread here, in its first call.
    if (owner == nullptr) monitor_.Start().IgnoreError();
    const Attempt last = attempt(owner, deadline);
    if (!last.repeat) return last.status;
    // Retry the first attempt without a pause, because it may have used a stale connection to a
    // host process that has exited.
    if (first) continue;
    if (SystemClock().Mono() >= deadline) {
      absl::Status why = monitor_.outcome().value_or(absl::OkStatus());
      why.Update(last.status);
      return absl::UnavailableError(absl::StrCat("no host serves '", config_.dir, "' (",
                                                 why.message(), "); nothing was applied"));
    }
    absl::SleepFor(kReconnectPeriod);
  }
}

}  // namespace vigil::c
