#include "vigil/read/read_through.h"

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

  const SetOptions set{.ttl = options.ttl,
                       .when = When::kIfAbsent,
                       .return_previous = true,
                       .timeout = options.timeout,
                       .database = options.database};
  if (absl::Status valid = Validate(key, set); !valid.ok()) return valid;
  if (!loader) return absl::InvalidArgumentError("the loader is empty");

  const auto self = shared_from_this();
  uint64_t lease = 0;
  if (!WhileOpen([&] { lease = AcquireLease(key, set); })) return NodeIsGone();
  const Joined joined =
      JoinOrBegin({options.database, std::string(key)}, lease, options.timeout);
  if (joined.other != nullptr) return Await(*joined.other, options.timeout);
  const auto end = absl::MakeCleanup([&] { End(joined.own); });
  Load& load = *joined.own->second;
  // Another load may have stored the key since the miss. Looking again in any case
  // would count each miss twice.
  if (!joined.alone || ended_ != ended_before)
    WhileOpen([&] { hit = node.Get(key, {options.database}); });
  const std::shared_ptr<const Result> loaded =
      Publish(load, hit.ok() ? Result(std::move(hit->data)) : loader());
  const bool stores = !hit.ok() && loaded->ok();
  std::optional<Value> newer;
  WhileOpen(
      [&] { newer = EndLease(lease, key, stores ? &**loaded : nullptr, set); });
  return newer ? *Publish(load, std::move(newer->data)) : *loaded;
}

bool ReadThrough::WhileOpen(const std::function<void()>& use_node) {
  CallbackGate::Guard(gate_, use_node)();
  const MutexLock lock(mu_);
  return !stopped_;
}

// Otherwise each call would run the loader, and nobody would learn why.
absl::Status ReadThrough::Validate(std::string_view key,
                                   const SetOptions& set) const {
  const Command command = Command::Of(Operation::Set(key, "", set), set);
  const PreparedCommand prepared(command, databases_, clock_);
  if (!prepared.status().ok()) return prepared.status();
  return engine::Validate({.key = key}, {.key_bytes_max = key_bytes_max_});
}

uint64_t ReadThrough::AcquireLease(std::string_view key,
                                   const SetOptions& set) {
  if (!reaches_master_()) return 0;
  Command command = Command::Of({.key = key}, set);
  command.kind = Command::Kind::kLease;
  const absl::StatusOr<Outcome> granted = execute_(command);
  return granted.ok() ? granted->first.size : 0;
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
  return absl::DeadlineExceededError(
      "the loader of another thread did not return in time; the next call "
      "loads again");
}

std::optional<Value> ReadThrough::EndLease(uint64_t lease, std::string_view key,
                                           const std::string* value,
                                           const SetOptions& set) {
  if (lease == 0 || !reaches_master_()) return std::nullopt;
  if (value == nullptr) {
    // A write that names the key, and changes nothing.
    OperationList check;
    check.Add({.kind = Operation::Kind::kCheck,
               .database = set.database,
               .key = key});
    execute_(
        Command::Of(Command::Kind::kBatch, {.timeout = set.timeout}, &check))
        .IgnoreError();
    return std::nullopt;
  }
  Command fill = Command::Of(Operation::Set(key, *value, set), set);
  fill.kind = Command::Kind::kFill;
  fill.lease = lease;
  absl::StatusOr<Outcome> stored = execute_(fill);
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
