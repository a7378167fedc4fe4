// The hits on shared objects other than a blocking Get of a fresh stored value. None of them
// allocates.
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/concurrency/signal.h"
#include "tests/counts/counting.h"
#include "tests/support/process/free_port.h"
#include "tests/vigil/promised.h"
#include "tests/vigil/recipes/begun.h"
#include "vigil/coroutine.h"

namespace vigil {
namespace {

void ObjectsOfLongKeys() {
  const auto node = CacheNode::Open().value();
  const SharedStrings cache = SharedStringsOf(*node);
  const std::string key(2'000, 'k');
  Repeat(0, 1, [&](size_t) { return cache.Set(key, std::string(100'000, 'x')).ok(); });
  const auto get = [&](size_t) { return cache.GetIfPresent(key).ok(); };
  Repeat(0, 1, get);
  Use("shared_long_key", get);
}

void CachedNotFound() {
  const auto node = CacheNode::Open().value();
  const SharedStrings cache(*node, "cache", {.not_found_ttl = absl::Hours(1)});
  const auto load = [] { return absl::NotFoundError(kValue); };
  const auto get = [&](size_t i) {
    return absl::IsNotFound(cache.Get(kNames[i % kSharedKeys], load).status());
  };
  Repeat(0, 2 * kSharedKeys, get);
  Use("shared_not_found", get);
}

// Each value has expired, and its reload does not end.
void StaleObjects() {
  std::vector<Done<SharedString>> reloads;
  const auto node = CacheNode::Open().value();
  const SharedStrings cache(*node, "cache",
                            {.ttl = absl::Milliseconds(1),
                             .stale_while_revalidate = absl::Hours(1),
                             .abandon_load_after = absl::Hours(1)});
  const auto reload = [&](Done<SharedString> loaded) { reloads.push_back(std::move(loaded)); };
  Repeat(0, kSharedKeys, [&](size_t i) {
    if (!cache.Set(kNames[i], std::string(100'000, 'x')).ok()) return false;
    while (cache.GetIfPresent(kNames[i]).ok()) {
    }
    Promised<SharedString> stale;
    return cache.async().Get(kNames[i], reload).Then(stale.done()).accepted() && stale.Get().ok();
  });
  HitSharedObjects("shared_get_stale", cache);
}

Begun AwaitHits(const SharedStrings& cache) {
  // The loader has the largest size that is stored inline.
  const auto miss = [captures = std::array<char, 64>()](Done<SharedString> loaded) {
    loaded(absl::InternalError(captures.data()));
  };
  for (size_t i = 0; i < kCalls; ++i) {
    const bool is_hit = (co_await cache.async().Get(kNames[i % kSharedKeys], miss)).ok();
    Repeat(0, 1, [&](size_t) { return is_hit; });
  }
}

void ObjectsOfOtherCalls() {
  const auto node = CacheNode::Open().value();
  const SharedStrings cache = SharedStringsOf(*node);
  Repeat(0, kSharedKeys, [&](size_t i) {
    return cache.Set(kNames[i], std::string(100'000, 'x')).ok() &&
           cache.GetIfPresent(kNames[i]).ok();
  });
  Count("shared_co_await", [&] { AwaitHits(cache).ended.get(); });
  // The figures are those of one key. The only allocation is the vector that a call returns.
  const std::vector<std::string_view> keys(kNames.begin(), kNames.begin() + kSharedKeys);
  const auto miss = [](const auto&) { return absl::InternalError("a miss"); };
  Count("shared_get_many", [&] {
    Repeat(0, kCalls / kSharedKeys, [&](size_t) { return cache.GetMany(keys, miss).ok(); });
  });
}

// The invalidation of another tag stays in flight, because the callback thread is busy.
void ObjectsBesideAnInvalidation() {
  Signal released;
  const auto node = CacheNode::Open().value();
  const SharedStrings cache = SharedStringsOf(*node);
  Repeat(0, kSharedKeys, [&](size_t i) {
    return cache.Set(kNames[i], std::string(100'000, 'x'), {.tags = {"a", "b"}}).ok();
  });
  const auto block = [&](const auto&) { released.WaitPast(0, MonoTime::InfiniteFuture()); };
  Repeat(0, 2, [&](size_t) { return cache.async().InvalidateTag("c").Then(block).accepted(); });
  HitSharedObjects("shared_get_tagged", cache);
  released.Notify();
}

// `peers` does not list this node. So it has no group, and all its values are pending fills.
void PendingObjects() {
  const std::string listen = absl::StrCat("127.0.0.1:", process::FreePorts(1).value()[0]);
  const auto node = CacheNode::Open({.group = "g",
                                     .peers = {"127.0.0.1:1"},
                                     .listen = listen,
                                     .logger = [](LogSeverity, std::string_view) {}})
                        .value();
  const SharedStrings cache = SharedStringsOf(*node);
  const auto load = [](CacheEntryOptions& entry) {
    entry.tags = {"a", "b"};
    return std::string(100'000, 'x');
  };
  Repeat(0, kSharedKeys, [&](size_t i) { return cache.Get(kNames[i], load).ok(); });
  HitSharedObjects("shared_get_pending", cache);
}

}  // namespace

void OtherHits() {
  ObjectsBesideAnInvalidation();
  PendingObjects();
  ObjectsOfLongKeys();
  CachedNotFound();
  StaleObjects();
  ObjectsOfOtherCalls();
}

}  // namespace vigil
