#include "vigil/read/read_through.h"

#include <iterator>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "engine/mutation/mutation.h"

namespace vigil {
namespace {

// kUnavailable: the node does not have the data of its group yet.
bool IsMiss(const absl::Status& status) {
  return absl::IsNotFound(status) || absl::IsUnavailable(status);
}

bool MayDelete(const Operation& operation) {
  return operation.kind == Operation::Kind::kDelete ||
         operation.kind == Operation::Kind::kExpire ||
         operation.kind == Operation::Kind::kRename;
}

bool ConcernsAllKeys(const Command& command) {
  return command.kind == Command::Kind::kFlushDatabase ||
         command.kind == Command::Kind::kFlushAll ||
         command.kind == Command::Kind::kSwapDatabases;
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
  const auto [other, own] = JoinOrBegin({options.database, std::string(key)});
  if (other != nullptr) return Await(*other, options.timeout);
  const auto end = absl::MakeCleanup([this, place = own] { End(place); });
  Load& load = *own->second;
  // A load of this key may have ended since the miss. Looking again in any case
  // would count each miss twice.
  if (ended_ != ended_before) hit = node.Get(key, {options.database});
  if (hit.ok()) return *Publish(load, std::move(hit->data));
  return LoadAndStore(node, key, loader, set, load);
}

// Otherwise each call would run the loader, and nobody would learn why.
absl::Status ReadThrough::Validate(std::string_view key,
                                   const SetOptions& set) const {
  const Command command = Command::Of(Operation::Set(key, "", set), set);
  const PreparedCommand prepared(command, databases_, clock_);
  if (!prepared.status().ok()) return prepared.status();
  return engine::Validate({.key = key}, {.key_bytes_max = key_bytes_max_});
}

std::pair<std::shared_ptr<ReadThrough::Load>, ReadThrough::Loads::iterator>
ReadThrough::JoinOrBegin(Name name) {
  const MutexLock lock(mu_);
  const auto [first, after] = loads_.equal_range(name);
  if (first != after && !std::prev(after)->second->stale)
    return {std::prev(after)->second, {}};
  ++running_;
  return {nullptr, loads_.emplace(std::move(name), std::make_shared<Load>())};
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
    if (result == nullptr && stopped_)
      return absl::CancelledError("the node is being destroyed");
  }
  if (result != nullptr) return *result;
  return absl::DeadlineExceededError(
      "the loader of another thread did not return in time; it goes on");
}

ReadThrough::Result ReadThrough::LoadAndStore(Node& node, std::string_view key,
                                              const Loader& loader,
                                              const SetOptions& set,
                                              Load& load) {
  const std::shared_ptr<const Result> loaded = Publish(load, loader());
  if (!loaded->ok()) return *loaded;
  std::optional<Value> newer;
  const std::function<void()> store = [&] {
    newer = Store(node, key, **loaded, set, load);
  };
  CallbackGate::Guard(gate_, store)();
  return newer ? *Publish(load, std::move(newer->data)) : *loaded;
}

std::optional<Value> ReadThrough::Store(Node& node, std::string_view key,
                                        std::string_view value,
                                        const SetOptions& set,
                                        const Load& load) {
  if (IsStale(load) || !reaches_master_()) return std::nullopt;
  absl::StatusOr<SetResult> stored = node.Set(key, value, set);
  if (!stored.ok()) return std::nullopt;
  // A delete may have overtaken the Set. It cannot be made to wait instead: an
  // asynchronous call never blocks.
  if (stored->applied && IsStale(load)) {
    Batch undo;
    undo.In(set.database).Check(key, stored->receipt.index).Delete(key);
    node.Write(undo, {.timeout = set.timeout}).IgnoreError();
  }
  return std::move(stored->previous);
}

std::shared_ptr<const ReadThrough::Result> ReadThrough::Publish(Load& load,
                                                                Result result) {
  auto shared = std::make_shared<const Result>(std::move(result));
  const MutexLock lock(mu_);
  load.result = shared;
  return shared;
}

bool ReadThrough::IsStale(const Load& load) {
  const MutexLock lock(mu_);
  return load.stale;
}

void ReadThrough::End(Loads::iterator place) {
  const std::shared_ptr<Load> load = place->second;  // freed after the lock
  const MutexLock lock(mu_);
  load->ended = true;
  load->changed.NotifyAll();
  loads_.erase(place);
  --running_;
  ++ended_;
}

void ReadThrough::OnCommand(const Command& command) {
  if (running_ == 0) return;
  if (ConcernsAllKeys(command)) {
    const MutexLock lock(mu_);
    for (const auto& [name, load] : loads_) load->stale = true;
    return;
  }
  ForEachOperation(command, [this](const Operation& operation) {
    if (!MayDelete(operation)) return;
    const Name name(operation.database, operation.key);
    const MutexLock lock(mu_);
    for (auto [it, after] = loads_.equal_range(name); it != after; ++it)
      it->second->stale = true;
  });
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
