#include "engine/housekeeping/lock_reaper.h"

#include <set>
#include <string_view>

namespace vigil::engine {

bool LockReaper::RunUntil(MonoTime deadline) {
  // The pause between scans can be long. A waiter releases a dead holder's lock by itself, so the
  // reaper only matters for locks without waiters.
  constexpr absl::Duration kPause = absl::Seconds(1);
  if (clock_.Mono() < pass_at_) return true;
  while (log_.gate_open() && Advance()) {
    auto last = last_pass_.extract(key_);
    this_pass_[key_] = Visit(last ? last.mapped() : HeartbeatObservation{});
    if (SystemClock().Mono() >= deadline) return false;
  }
  last_pass_ = std::exchange(this_pass_, {});
  shard_id_ = 0;
  key_.clear();
  pass_at_ = clock_.Mono() + kPause;
  return true;
}

bool LockReaper::Advance() {
  for (; shard_id_ < data_.shards(); ++shard_id_) {
    data_.Read(shard_id_, [&](const Shard& shard) {
      const std::set<std::string>& keys = shard.recipe_keys().names;
      const auto next =
          key_.empty() ? keys.lower_bound(internal::kLockPrefix) : keys.upper_bound(key_);
      const bool is_lock = next != keys.end() && next->starts_with(internal::kLockPrefix);
      key_ = is_lock ? *next : "";
    });
    if (!key_.empty()) return true;
  }
  return false;
}

LockReaper::HeartbeatObservation LockReaper::Visit(HeartbeatObservation last) const {
  const uint64_t gate = log_.gate();
  if (last.gate != gate) last = {};
  // No holder has the beat 0, so until the time is up the command only reads the beat.
  const bool is_due = clock_.Mono() >= last.free_at;
  internal::Request reap({.rule = "lock.reap", .key = {key_, {kProtectedDatabase}}},
                         is_due ? last.beat : 0);
  const std::string owner =
      internal::kOwnerPrefix + key_.substr(std::string_view(internal::kLockPrefix).size());
  reap.AddKey({owner, {kProtectedDatabase}});
  const auto [beat, ttl] = execute_(reap.command(), gate)
                               .value_or(internal::Outcome{})
                               .As<std::pair<uint64_t, absl::Duration>>();
  if (!is_due && beat == last.beat) return last;
  return {gate, beat, clock_.Mono() + ttl};
}

}  // namespace vigil::engine
