// InvalidatingWrite: tracks a Set or an invalidation from the moment it takes effect in this
// process until the group answers. If the object is destroyed before the answer, the invalidation
// is kept and resent later.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_INVALIDATING_WRITE_H_
#define VIGIL_INTERNAL_CACHE_INVALIDATING_WRITE_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "vigil/internal/cache/loader_run.h"

namespace vigil {

// Returns what a cache's write with the resolved Ack `ack` waits for. Every quorum Ack also waits
// for the in-sync replicas (rule 8 in README.md).
Ack AckOfCacheWrite(Ack ack);

// Returns the value of a plain "cache.invalidate" for a cache with this CacheOptions::source_lag.
inline std::string ValueOfInvalidation(absl::Duration source_lag) {
  return engine::IntentChange{{.length = source_lag}}.Encode();
}

class InvalidatingWrite {
 public:
  // Invalidates `key`, a full key in kCacheDatabase, in this process. A Set passes its `value`, which
  // this process serves if the group cannot be reached, or if this node has no log yet.
  InvalidatingWrite(const CacheRef& ref, std::string_view key, SharedEntry value = nullptr);
  ~InvalidatingWrite();
  InvalidatingWrite(const InvalidatingWrite&) = delete;

  // Records the group's answer, and returns the result for the application. Call at most once.
  absl::StatusOr<Receipt> End(const absl::StatusOr<Outcome>& outcome);
  const std::string& key() const { return invalidation_.key; }

 private:
  void KeepValue();

  const std::shared_ptr<CacheService> service_;
  const std::shared_ptr<NamedCache> cache_;
  const Invalidation invalidation_;
  Fill value_;  // Has an entry only for a Set on a node.
  bool has_ended_ = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_INVALIDATING_WRITE_H_
