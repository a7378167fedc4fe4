// OpenedCache: the state behind a vigil_cache, which its loads and guards share.
//
// Thread-safety: thread-safe. Call `cache` only within WithCache(), which keeps the node alive.
#ifndef VIGIL_C_CACHE_OPENED_CACHE_H_
#define VIGIL_C_CACHE_OPENED_CACHE_H_

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "engine/concurrency/fork.h"
#include "vigil/c.h"
#include "vigil/c/boundary.h"
#include "vigil/c/cache/cache_port.h"
#include "vigil/c/node_handle.h"
#include "vigil/cache_options.h"
#include "vigil/untyped_cache.h"

namespace vigil::c {

struct OpenedCache {
  OpenedCache(vigil_node* of, internal::UntypedCache opened, const CacheOptions& options)
      : node(of), cache(std::move(opened)), port(*of->handle, cache.name(), options) {}

  vigil_node* const node;
  const internal::UntypedCache cache;
  CachePort port;
};

// Calls `work`, unless the node is closed or this process is a forked child. `valid` says whether the
// caller's other pointer arguments are valid.
int WithCache(const std::shared_ptr<OpenedCache>& opened, bool valid, vigil_error** error,
              auto work) {
  return WithNode(opened->node, valid, error, [&](NodeHandle& handle) {
    return handle.WithOwner([&](Owner&) -> absl::Status { return work(*opened); });
  });
}

// The same for a vigil_cache or a vigil_load, which may be null.
int WithCacheOf(const auto* object, bool valid, vigil_error** error, auto work) {
  if (object == nullptr) return Guard(error, NullPointerError);
  return WithCache(object->opened, valid, error, work);
}

// A forked child frees nothing, because the locks and descriptors of the object are its parent's.
void DestroyUnlessForked(const auto* object) {
  if (object != nullptr && !object->fork.forked()) delete object;
}

}  // namespace vigil::c

struct vigil_cache {
  std::shared_ptr<vigil::c::OpenedCache> opened;
  vigil::ForkDetector fork = {};
};

#endif  // VIGIL_C_CACHE_OPENED_CACHE_H_
