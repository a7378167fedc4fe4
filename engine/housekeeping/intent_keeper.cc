#include "engine/housekeeping/intent_keeper.h"

#include <algorithm>

#include "engine/record/cache_intents.h"

namespace vigil::engine {
namespace {

// A pass notices an intent, or that it is due, up to a pause and a round late. The sum must stay below
// the two seconds that vigil/change_guard.h promises.
constexpr absl::Duration kRepeatPeriod = absl::Milliseconds(1200);
constexpr absl::Duration kIntentPassPause = absl::Milliseconds(150);
constexpr size_t kCountedCachesMax = 1024;  // Clients choose the names.

// Returns the last multiple of kRepeatPeriod for a merged intent, and otherwise `time`. One cache may
// have a thousand merged intents, which would each clear it at a time of its own.
MonoTime Aligned(const std::string& key, MonoTime time) {
  if (Intent::Of(key).owner > Intent::kDropped ||
      MarkId::Of(Intent::TargetOf(key)).scope != CacheScope::kCache)
    return time;
  return {time.ns - time.ns % absl::ToInt64Nanoseconds(kRepeatPeriod)};
}

}  // namespace

bool IntentKeeper::RunUntil(MonoTime deadline) {
  const uint64_t gate = log_.gate();
  if (!log_.gate_open()) {
    watched_.clear();
    return true;
  }
  // After a failover, the same version may stand for another write.
  if (std::exchange(gate_, gate) != gate || watched_.empty()) {
    watched_.assign(data_.shards(), {});
    pass_ = {.began = clock_.Mono(), .is_first = true};
  } else if (pass_.shard_id == watched_.size()) {
    if (clock_.Mono() < pass_.began + kIntentPassPause) return true;
    pass_ = {.began = clock_.Mono()};
  }
  while (pass_.shard_id < watched_.size()) {
    Watched& watched = watched_[pass_.shard_id];
    Watch(watched);
    for (auto& [key, timers] : watched) Visit(key, timers);
    ++pass_.shard_id;
    if (!watched.empty() && SystemClock().Mono() >= deadline) return false;
  }
  return true;
}

// Brings `watched` up to date with the pass's shard.
void IntentKeeper::Watch(Watched& watched) {
  data_.Read(pass_.shard_id, [&](const Shard& shard) {
    const auto& intents = shard.recipe_keys().intents;
    std::erase_if(watched, [&](const auto& each) { return !intents.contains(each.first); });
    if (intents.empty()) return;
    const MonoTime now = clock_.Mono();
    for (const std::string& key : intents) {
      const uint64_t version =
          StateOf(shard.FindStored(data_.Hash(kOwnDatabase, key), kOwnDatabase, key)).version;
      Timers& timers = watched[key];
      if (timers.version == version) continue;
      // Writing an intent again postpones no repeat: for a merged intent, that write has invalidated another key.
      if (timers.version == 0)
        timers.repeat_at = pass_.is_first ? MonoTime{} : Aligned(key, now + kRepeatPeriod);
      timers.version = version;
      const MonoTime end = now + Intent::Of(key).length;
      timers.ends_at = Aligned(key, end) == end ? end : Aligned(key, end + kRepeatPeriod);
    }
  });
}

void IntentKeeper::Visit(const std::string& key, Timers& timers) {
  // Compare with the beginning of the pass, which precedes every invalidation of the pass.
  if (pass_.began < std::min(timers.repeat_at, timers.ends_at)) return;
  std::string target(Intent::TargetOf(key));
  if (!pass_.invalidated.contains(target)) {
    if (!execute_({.rule = "cache.invalidate", .key = {target, {kCacheDatabase}}}, gate_).ok())
      return;
    pass_.invalidated.insert(std::move(target));
  }
  timers.repeat_at = Aligned(key, pass_.began + kRepeatPeriod);
  if (pass_.began >= timers.ends_at) End(key, timers.version);
}

void IntentKeeper::End(const std::string& key, uint64_t version) {
  const bool has_ended = data_.WriteLowPriority(pass_.shard_id, [&](Shard& shard) {
    const uint64_t hash = data_.Hash(kOwnDatabase, key);
    if (log_.gate() != gate_ ||
        StateOf(shard.FindStored(hash, kOwnDatabase, key)).version != version)
      return false;
    RecordView record{.type = RecordType::kDelete,
                      .key = key,
                      .database = kOwnDatabase,
                      .cause = Cause::kExpired};
    record.index = log_.Append(record);
    return record.index != 0 && data_.MustFinish([&] { return shard.Apply(hash, record); });
  });
  if (!has_ended) return;
  log_.Announce();
  if (Intent::Of(key).owner == Intent::kSourceLag) return;
  const std::string cache(CacheNameIn(Intent::TargetOf(key)));
  const MutexLock lock(mu_);
  if (unfinished_.size() < kCountedCachesMax || unfinished_.contains(cache)) ++unfinished_[cache];
}

std::map<std::string, uint64_t> IntentKeeper::unfinished() const {
  const MutexLock lock(mu_);
  return unfinished_;
}

}  // namespace vigil::engine
