// ObjectTable: the decoded objects that the caches of one node share among their callers
// (Cache<std::shared_ptr<const T>>). The table only remembers results of a decoder. It knows
// nothing of invalidations, so a caller may serve an object only if the object's ValueId is that of
// the entry which the caller would otherwise decode.
//
// Objects are evicted by S3-FIFO (Yang et al., SOSP 2023), weighted by their size:
//
//   new object ─▶ small queue ── was read ──▶ main queue ── was read ──▶ stays for another round
//                      └─▶ ghost: only the hash ── is decoded again ──▲
//
// A scan reads each object once, so it displaces only the small queue, a tenth of the bound.
//
// Thread-safety: thread-safe. No call but Clear() waits for a lock that all keys share. An object is
// released under no lock, by the thread that calls Remember() or Clear().
#ifndef VIGIL_INTERNAL_CACHE_OBJECT_TABLE_H_
#define VIGIL_INTERNAL_CACHE_OBJECT_TABLE_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/record/cache_entry.h"
#include "vigil/untyped_cache.h"

namespace vigil {

class ObjectTable {
 public:
  // What the table's own structures and the object's reference count take for each object, with
  // the allocator's overhead. These bytes and the key count towards the bound.
  static constexpr size_t kOverheadBytes = 320;

  struct Found {
    engine::ValueId id;  // Identifies the bytes from which `object` was decoded.
    std::shared_ptr<const void> object = nullptr;
  };
  // The sum of the sizes of some objects, such as those of one cache.
  using Gauge = std::shared_ptr<std::atomic<size_t>>;

  // `seed` must be secret, because it seeds the hash of keys that an attacker may choose.
  explicit ObjectTable(uint64_t seed) : seed_(seed) {}

  // Returns the last remembered result of `decoder` for `key`, or an empty result.
  Found Find(std::string_view key, internal::ObjectDecoder decoder);
  // Replaces the result of `decoder` for `key`, and evicts objects until all fit into `bytes_max`.
  // The object counts in `gauge` while it is in the table. Does nothing if `id` is unknown, or if
  // another thread is changing the table: a later read then decodes again.
  void Remember(std::string_view key, internal::ObjectDecoder decoder, engine::ValueId id,
                const internal::DecodedObject& decoded, const Gauge& gauge, size_t bytes_max);
  void Clear();

 private:
  static constexpr size_t kStripes = 64;

  struct Name {
    friend bool operator==(const Name&, const Name&) = default;

    uint64_t hash;  // The hash of `key` alone.
    internal::ObjectDecoder decoder;
    std::string_view key;
  };
  struct HashOfName {
    size_t operator()(const Name& name) const noexcept { return name.hash; }
  };
  struct Slot {
    std::string key;
    Name name = {};  // Points into `key`.
    Found found;
    size_t bytes = 0;
    Gauge gauge;
    bool is_in_main = false;
    std::atomic<bool> was_read{false};
  };
  using Slots = std::list<Slot>;
  struct Queue {
    Slots slots;  // Oldest first.
    size_t bytes = 0;
  };
  struct alignas(128) Stripe {
    Mutex mu;
    std::unordered_map<Name, Slots::iterator, HashOfName> slots ABSL_GUARDED_BY(mu);
  };

  Name NameOf(std::string_view key, internal::ObjectDecoder decoder) const;
  Stripe& StripeOf(const Name& name) { return stripes_[name.hash % kStripes]; }
  Queue& QueueOf(const Slot& slot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_) {
    return slot.is_in_main ? main_ : small_;
  }
  // The next four methods move slots out of the table into `removed`, which the caller destroys
  // after it has released the lock. Admit() takes the only slot of `fresh` if there is room for it.
  void Admit(Slots& fresh, size_t bytes_max, Slots& removed)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  bool MakeRoom(const Slot& fresh, size_t bytes_max, Slots& removed)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  void EvictOrPromote(Queue& queue, Slots& removed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  void Remove(Slots::iterator slot, Slots& removed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  uint64_t& GhostOf(const Name& name) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_) {
    return ghosts_[name.hash % ghosts_.size()];
  }

  const uint64_t seed_;
  std::array<Stripe, kStripes> stripes_;
  Mutex queues_mu_;  // Acquired before the lock of a stripe.
  Queue small_ ABSL_GUARDED_BY(queues_mu_);
  Queue main_ ABSL_GUARDED_BY(queues_mu_);
  // The hashes of objects that have left the small queue unread. A new hash overwrites an old one,
  // and there are about as many places as objects.
  std::vector<uint64_t> ghosts_ ABSL_GUARDED_BY(queues_mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_OBJECT_TABLE_H_
