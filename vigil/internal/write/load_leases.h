// LoadLeases: the master's note of which missing keys are being loaded, so that an
// invalidation wins over a load that began before it (Nishtala et al., "Scaling
// Memcache at Facebook", section 3.2.1). The data cannot tell: the delete of a
// missing key leaves no trace in them.
//
//   loader's node   kLease ─▶ loader ─────────────▶ kFill: Set, if the lease holds
//   master          Acquire      Revoke: any write  Holds, under the key's lock
//                                that names the key
//
// A write revokes *before* it is applied. So a fill either finds its lease gone, or
// is applied first, and then overwritten. Leases are in memory only, and end with
// the opening of the write gate in which they were given: another master may have
// taken writes since. To lose a lease is always safe; its value is not stored.
//
// DeletePrefix cannot name the missing keys, so it sends a kRevokePrefix.
//
// Thread-safety: thread-safe. While there is no lease, Revoke takes no lock.
#ifndef VIGIL_INTERNAL_WRITE_LOAD_LEASES_H_
#define VIGIL_INTERNAL_WRITE_LOAD_LEASES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/write/command.h"

namespace vigil {

class LoadLeases {
 public:
  // Loaders that throw, or whose node dies, leave their leases behind. At so many,
  // which take about 12 MB, all are dropped.
  static constexpr size_t kLeasesMax = 1 << 16;

  // `seed` is random, so that no other master gives the same numbers.
  explicit LoadLeases(uint64_t seed) : seed_(seed), last_(seed / 2) {}

  // Returns the lease for `key`, never 0. All callers get the same
  // one until it is revoked. `gate`: Engine::gate().
  uint64_t Acquire(const KeyName& key, uint64_t gate);
  bool Holds(const KeyName& key, uint64_t lease, uint64_t gate);
  // For LoadOptions::once_per_group: whether the caller is the one to load. Others are then
  // refused for `length`, a minute at most, or until the lease is revoked.
  bool Claim(const KeyName& key, uint64_t lease, MonoTime now,
             absl::Duration length);
  // Ends the leases of all keys that `command` names, whatever it does to them.
  void Revoke(const Command& command) {
    if (any_) RevokeSome(command);
  }
  void Revoke(const KeyName& key) {
    if (any_) RevokeOne(key);
  }
  // Ends the leases of all keys that begin with `key`.
  void RevokePrefix(const KeyName& key);

 private:
  static constexpr size_t kHeadBytes = 64;

  struct Lease {
    uint64_t number = 0;
    uint64_t gate = 0;
    MonoTime claimed_until = {};
    int database = 0;
    std::string head = {};  // the first kHeadBytes of the key
  };

  uint64_t HashOf(const KeyName& key) const;
  void RevokeSome(const Command& command);
  void RevokeOne(const KeyName& key);

  const uint64_t seed_;
  Mutex mu_;
  // By hash. Keys that collide share a lease, and a write of either revokes it.
  std::unordered_map<uint64_t, Lease> leases_ ABSL_GUARDED_BY(mu_);
  uint64_t last_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> any_{false};  // set under mu_
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_LOAD_LEASES_H_
