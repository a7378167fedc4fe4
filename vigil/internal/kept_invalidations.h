// KeptInvalidations: the failed writes that the caches of a store keep, and resend until the group
// has them. vigil-host saves them in its journal (vigil/c/journal.h). This header is not installed,
// but a shared libvigil exports what it declares.
//
// Thread-safety: thread-safe. Lifetime: may outlive the store.
#ifndef VIGIL_INTERNAL_KEPT_INVALIDATIONS_H_
#define VIGIL_INTERNAL_KEPT_INVALIDATIONS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace vigil {
class CacheService;
}

#pragma GCC visibility push(default)
namespace vigil {

struct KeptInvalidation {
  enum class Kind { kKey, kTag, kCache };
  Kind kind = Kind::kKey;
  std::string cache = {};
  std::string name = {};  // The key or the tag.
  bool is_set = false;    // True for a failed Set, which is forgotten if there are too many.
};

class KeptInvalidations {
 public:
  explicit KeptInvalidations(std::shared_ptr<CacheService> caches);

  // From now on, calls `append` for each write that fails: after List() has begun to show the write,
  // and before its caller gets the error. An error of `append` replaces that error. `append` runs on
  // any thread.
  void SetJournal(std::function<absl::Status(const KeptInvalidation&)> append) const;
  // Applies `invalidation` in this process, and delivers it in the background. Neither waits nor
  // calls the journal. Ignores a name that no entry can have.
  void Add(const KeptInvalidation& invalidation) const;
  // Returns the invalidations that the group has not acknowledged, oldest first.
  std::vector<KeptInvalidation> List() const;
  bool empty() const;

 private:
  std::shared_ptr<CacheService> caches_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_KEPT_INVALIDATIONS_H_
