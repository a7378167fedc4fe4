// RemoteLoad: the steps of Store::GetOrLoad with once_per_group, for a loader in another process: a
// client of the Redis port. Exported, but not installed, as remote_lock.h is.
//
// Thread-safety: thread-safe. Lifetime: the store outlives it. Errors: those of all writes.
#ifndef VIGIL_INTERNAL_RECIPES_REMOTE_LOAD_H_
#define VIGIL_INTERNAL_RECIPES_REMOTE_LOAD_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "vigil/store.h"

namespace vigil {

class __attribute__((visibility("default"))) RemoteLoad {
 public:
  struct Grant {
    uint64_t lease =
        0;  // any write that names the key ends it, also the delete of a missing key
    bool may_load =
        false;  // false: another caller has begun, within half of its time-out
  };

  RemoteLoad(Store& store, std::string_view key, const LoadOptions& options)
      : store_(&store), key_(key), options_(options) {}

  Deferred<Grant> Claim() const;
  // Ends the lease. Stores the value if the lease still held and the key is missing, and tells
  // whether it did.
  Deferred<bool> Fill(uint64_t lease,
                      const std::optional<std::string>& value) const;

 private:
  Store* store_;
  std::string key_;
  LoadOptions options_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_RECIPES_REMOTE_LOAD_H_
