#include "vigil/internal/read/read_through.h"

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "engine/mutation/mutation.h"

namespace vigil {
namespace {

// kUnavailable: the node does not have the data of its group yet.
bool IsMiss(const absl::Status& status) {
  return absl::IsNotFound(status) || absl::IsUnavailable(status);
}

absl::Status NodeIsGone() {
  return absl::CancelledError("the node is being destroyed");
}

}  // namespace

absl::StatusOr<std::string> ReadThrough::GetOrLoad(Node& node,
                                                   std::string_view key,
                                                   const Loader& loader,
                                                   const LoadOptions& options) {
  const uint64_t ended_before = ended_;
  absl::StatusOr<Value> hit = node.Get(key, {options.database});
  if (hit.ok()) return std::move(hit->data);
  if (!IsMiss(hit.status())) return std::move(hit).status();

  const LoadRequest request{std::string(key), options};
  if (absl::Status valid = Validate(request); !valid.ok()) return valid;
  if (!loader) return absl::InvalidArgumentError("the loader is empty");

  const auto self = shared_from_this();
  uint64_t lease = 0;
  if (!WhileOpen([&] { lease = Ask(request.Acquire()).lease; }))
    return NodeIsGone();
  const Joined joined =
      JoinOrBegin({options.database, request.key}, lease, options.timeout);
  if (joined.other != nullptr) return Await(*joined.other, options.timeout);
  const auto end = absl::MakeCleanup([&] { End(joined.own); });
  Load& load = *joined.own->second;
  if (options.once_per_group) {
    hit = AwaitClaim(node, request, load);
    if (!hit.ok() && !IsMiss(hit.status())) return *Publish(load, hit.status());
  } else if (!joined.alone || ended_ != ended_before) {
    // Another load may have stored the key since the miss. Looking again in any case
    // would count each miss twice.
    WhileOpen([&] { hit = node.Get(key, {options.database}); });
  }
  const std::shared_ptr<const Result> loaded =
      Publish(load, hit.ok() ? Result(std::move(hit->data)) : loader());
  const bool stores = !hit.ok() && loaded->ok();
  std::optional<Value> newer;
  WhileOpen([&] {
    newer = EndLease(load.lease, request, stores ? &**loaded : nullptr);
  });
  return newer ? *Publish(load, std::move(newer->data)) : *loaded;
}

bool ReadThrough::WhileOpen(const std::function<void()>& use_node) {
  CallbackGate::Guard(gate_, use_node)();
  const MutexLock lock(mu_);
  return !stopped_;
}

// Otherwise each call would run the loader, and nobody would learn why.
absl::Status ReadThrough::Validate(const LoadRequest& request) const {
  const Command command =
      request.Make(Command::Kind::kOperation, {.ttl = request.options.ttl});
  const PreparedCommand prepared(command, databases_, clock_);
  if (!prepared.status().ok()) return prepared.status();
  return engine::Validate({.key = request.key},
                          {.key_bytes_max = key_bytes_max_});
}

LoadRequest::Grant ReadThrough::Ask(const Command& command) {
  if (!reaches_master_()) return {};
  return LoadRequest::Grant::Of(execute_(command));
}

absl::StatusOr<Value> ReadThrough::AwaitClaim(Node& node,
                                              const LoadRequest& request,
                                              Load& load) {
  for (const MonoTime deadline = clock_.Mono() + request.options.timeout;;) {
    LoadRequest::Grant grant;
    absl::StatusOr<Value> hit = absl::NotFoundError("");
    const bool open = WhileOpen([&] {
      grant = Ask(request.Claim());
      // While a lease lasts, nothing was stored.
      if (grant.may_load || grant.lease != load.lease)
        hit = node.Get(request.key, {request.options.database});
    });
    if (!open) return NodeIsGone();
    const MutexLock lock(mu_);
    load.lease = grant.lease;
    if (grant.may_load || !IsMiss(hit.status())) return hit;
    if (clock_.Mono() >= deadline) return LoadRequest::TimedOut();
    load.changed.WaitUntil(mu_, clock_.Mono() + LoadRequest::kClaimInterval);
  }
}

// A caller without a lease cannot tell which load is stale, and takes the newest.
ReadThrough::Joined ReadThrough::JoinOrBegin(Name name, uint64_t lease,
                                             absl::Duration timeout) {
  const MonoTime now = clock_.Mono();
  const MutexLock lock(mu_);
  const auto [first, after] = loads_.equal_range(name);
  Joined joined{.alone = first == after};
  for (auto it = first; it != after; ++it) {
    const std::shared_ptr<Load>& load = it->second;
    if (load->thread == std::this_thread::get_id()) return {.other = load};
    if (now < load->overdue_at && (lease == 0 || lease == load->lease))
      joined.other = load;
  }
  if (joined.other != nullptr) return joined;
  joined.own = loads_.emplace(std::move(name), std::make_shared<Load>());
  joined.own->second->lease = lease;
  joined.own->second->overdue_at = now + timeout;
  return joined;
}

ReadThrough::Result ReadThrough::Await(Load& load, absl::Duration timeout) {
  if (load.thread == std::this_thread::get_id()) {
    return absl::FailedPreconditionError(
        "the loader of a key called GetOrLoad for the same key");
  }
  const MonoTime deadline = clock_.Mono() + timeout;
  std::shared_ptr<const Result> result;
  {
    const MutexLock lock(mu_);
    while (!load.ended && !stopped_ && load.changed.WaitUntil(mu_, deadline)) {
    }
    // If only its write is late, the value is good.
    result = load.result;
    if (result == nullptr && load.ended) {
      return absl::AbortedError(
          "the loader of another thread threw an exception; try again");
    }
    if (result == nullptr && stopped_) return NodeIsGone();
    if (result == nullptr) load.overdue_at = MonoTime{};
  }
  if (result != nullptr) return *result;
  return LoadRequest::TimedOut();
}

std::optional<Value> ReadThrough::EndLease(uint64_t lease,
                                           const LoadRequest& request,
                                           const std::string* value) {
  if (lease == 0 || !reaches_master_()) return std::nullopt;
  absl::StatusOr<Outcome> stored = execute_(request.Fill(lease, value));
  if (!stored.ok()) return std::nullopt;
  return std::move(stored->previous);
}

std::shared_ptr<const ReadThrough::Result> ReadThrough::Publish(Load& load,
                                                                Result result) {
  auto shared = std::make_shared<const Result>(std::move(result));
  const MutexLock lock(mu_);
  load.result = shared;
  return shared;
}

void ReadThrough::End(Loads::iterator place) {
  const std::shared_ptr<Load> load = place->second;  // freed after the lock
  const MutexLock lock(mu_);
  load->ended = true;
  load->changed.NotifyAll();
  loads_.erase(place);
  ++ended_;
}

void ReadThrough::Stop() {
  {
    const MutexLock lock(mu_);
    stopped_ = true;
    for (const auto& [name, load] : loads_) load->changed.NotifyAll();
  }
  gate_->Close();
}

}  // namespace vigil
