// The functions of vigil/c.h for guarded changes.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/fork.h"
#include "vigil/c.h"
#include "vigil/c/boundary.h"
#include "vigil/c/cache/opened_cache.h"
#include "vigil/cache_options.h"
#include "vigil/change_guard.h"

struct vigil_guard {
  std::shared_ptr<vigil::c::OpenedCache> first;  // The cache of the first item.
  std::vector<vigil::CacheKey> items;
  std::optional<vigil::ChangeGuard> open;
  vigil::ForkDetector fork;
};

namespace vigil::c {
namespace {

absl::Status GuardIsOpenError() {
  return absl::FailedPreconditionError("the guard has been opened already; create another one");
}

// Adds item_of(the cache's name) to the guard.
int AddToGuard(vigil_guard* guard, vigil_cache* cache, bool valid, vigil_error** error,
               auto item_of) {
  return WithCacheOf(cache, valid && guard != nullptr, error, [&](OpenedCache& opened) {
    if (guard->open) return GuardIsOpenError();
    if (guard->first == nullptr) guard->first = cache->opened;
    if (guard->first->node != opened.node)
      return absl::InvalidArgumentError("all caches of a guard must belong to one node");
    guard->items.push_back(item_of(opened.cache.name()));
    return absl::OkStatus();
  });
}

int WithGuardedCache(vigil_guard* guard, vigil_error** error, auto work) {
  if (guard != nullptr && guard->first != nullptr)
    return WithCache(guard->first, true, error, work);
  return Guard(error, [&] {
    if (guard == nullptr) return NullPointerError();
    return absl::InvalidArgumentError("a guard needs at least one key, tag or cache");
  });
}

}  // namespace
}  // namespace vigil::c

vigil_guard* vigil_guard_create() { return new (std::nothrow) vigil_guard; }

int vigil_guard_add_key(vigil_guard* guard, vigil_cache* cache, const char* key, size_t key_size,
                        vigil_error** error) {
  const auto item_of = [&](const std::string& name) {
    return vigil::CacheKey::OfEntry(name, std::string_view(key, key_size));
  };
  return vigil::c::AddToGuard(guard, cache, vigil::c::IsValid(key, key_size), error, item_of);
}

int vigil_guard_add_tag(vigil_guard* guard, vigil_cache* cache, const char* tag,
                        vigil_error** error) {
  const auto item_of = [&](const std::string& name) { return vigil::CacheKey::OfTag(name, tag); };
  return vigil::c::AddToGuard(guard, cache, tag != nullptr, error, item_of);
}

int vigil_guard_add_cache(vigil_guard* guard, vigil_cache* cache, vigil_error** error) {
  const auto item_of = [](const std::string& name) { return vigil::CacheKey::OfCache(name); };
  return vigil::c::AddToGuard(guard, cache, true, error, item_of);
}

int vigil_guard_open(vigil_guard* guard, uint32_t limit_ms, vigil_error** error) {
  return vigil::c::WithGuardedCache(guard, error, [&](vigil::c::OpenedCache& opened) {
    if (guard->open) return vigil::c::GuardIsOpenError();
    auto made = opened.cache.GuardChanges(guard->items, absl::Milliseconds(limit_ms));
    if (!made.ok()) return made.status();
    guard->open = *std::move(made);
    return absl::OkStatus();
  });
}

int vigil_guard_finish(vigil_guard* guard, vigil_error** error) {
  return vigil::c::WithGuardedCache(guard, error, [&](vigil::c::OpenedCache&) {
    if (guard->open) return guard->open->Finish().status();
    return absl::FailedPreconditionError("the guard is not open; call vigil_guard_open first");
  });
}

void vigil_guard_destroy(vigil_guard* guard) { vigil::c::DestroyUnlessForked(guard); }
