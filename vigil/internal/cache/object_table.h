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
// A scan reads each object once, so it displaces only the small queue, a tenth of the bound. To
// measure, keep and evict an object costs about twice as much as to decode it. So a full table turns
// most new objects into ghosts at once, which keeps a scan cheap.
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
#include <vector>

#include "engine/concurrency/fair_mutex.h"
#include "engine/concurrency/mutex.h"
#include "engine/record/cache_entry.h"
#include "vigil/internal/cache/named_cache.h"
#include "vigil/untyped_cache.h"

namespace vigil {

class ObjectTable {
 public:
  // What the table's own structures and the object's reference count take for each object, with
  // the allocator's overhead. These bytes and the key count towards the bound.
  static constexpr size_t kOverheadBytes = 256;
  // A read builds a full key of up to this size on its stack.
  static constexpr size_t kShortKeyBytesMax = 1024;

  struct Found {
    engine::ValueId id;  // Identifies the bytes from which `object` was decoded.
    std::shared_ptr<const void> object = nullptr;
    // The full key in kCacheDatabase, if it is longer than kShortKeyBytesMax. Otherwise null.
    std::shared_ptr<const std::string> long_key = nullptr;
  };

  // `seed` must be secret, because it seeds the hash of keys that an attacker may choose.
  explicit ObjectTable(uint64_t seed) : seed_(seed) {}

  // Returns the last remembered result of `decoder` for the application's key, or an empty result.
  Found Find(const NamedCache& cache, std::string_view key, internal::ObjectDecoder decoder);
  // Replaces the result of `decoder` for `key`, and evicts objects until all fit into `bytes_max`.
  // The table may decline the object, as it does if `id` is unknown, or if another thread is
  // changing the table. A later read then decodes again.
  void Remember(const NamedCache& cache, std::string_view key, internal::ObjectDecoder decoder,
                engine::ValueId id, const internal::DecodedObject& decoded, size_t bytes_max);
  void Clear();

 private:
  static constexpr size_t kStripes = 64;

  struct Name {
    uint64_t hash;  // Of the cache's name and the key.
    const NamedCache& cache;
    std::string_view key;
    internal::ObjectDecoder decoder;
  };
  struct Slot;
  using Slots = std::list<Slot>;
  struct Slot {
    Slot* next = nullptr;  // In the same bucket.
    uint64_t hash = 0;
    // NamedCache::object_bytes. It also identifies the cache, whose NamedCache may be freed first.
    std::shared_ptr<std::atomic<size_t>> cache_bytes;
    internal::ObjectDecoder decoder = nullptr;
    std::string key;
    Found found;
    std::atomic<bool> was_read{false};
    bool is_in_main = false;
    size_t bytes = 0;
    Slots::iterator self;
  };
  struct Queue {
    Slots slots;  // Oldest first.
    size_t bytes = 0;
  };
  // A hash table with chaining. The time of a hit is mostly that of its dependent loads, and a
  // std::unordered_map would add a division and three of those.
  struct alignas(128) Stripe {
    Slot* Find(const Name& name) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu);
    void Insert(Slot& slot) ABSL_LOCKS_EXCLUDED(mu);
    void Erase(const Slot& slot) ABSL_LOCKS_EXCLUDED(mu);
    Slot*& BucketOf(uint64_t hash) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
      return buckets[hash / kStripes & (buckets.size() - 1)];
    }

    FairMutex mu;
    std::vector<Slot*> buckets ABSL_GUARDED_BY(mu);  // Their number is 0 or a power of two.
    size_t slots ABSL_GUARDED_BY(mu) = 0;
  };

  Name NameOf(const NamedCache& cache, std::string_view key, internal::ObjectDecoder decoder) const;
  Stripe& StripeOf(uint64_t hash) { return stripes_[hash % kStripes]; }
  Queue& QueueOf(const Slot& slot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_) {
    return slot.is_in_main ? main_ : small_;
  }
  Slot* SlotOf(const Name& name) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  // Returns false if a new object of this name is not worth measuring.
  bool IsCandidate(const Name& name, size_t bytes_max);
  // The next four methods move slots out of the table into `removed`, which the caller destroys
  // after it has released the lock. Admit() takes the only slot of `fresh` if there is room for it.
  void Admit(const Name& name, Slots& fresh, size_t bytes_max, Slots& removed)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  bool MakeRoom(const Slot& fresh, size_t bytes_max, Slots& removed)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  void EvictOrPromote(Queue& queue, Slots& removed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  void Remove(Slot& slot, Slots& removed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_);
  uint64_t& GhostOf(uint64_t hash) ABSL_EXCLUSIVE_LOCKS_REQUIRED(queues_mu_) {
    return ghosts_[hash % ghosts_.size()];
  }

  const uint64_t seed_;
  std::array<Stripe, kStripes> stripes_;
  Mutex queues_mu_;  // Acquired before the lock of a stripe.
  Queue small_ ABSL_GUARDED_BY(queues_mu_);
  Queue main_ ABSL_GUARDED_BY(queues_mu_);
  size_t newest_bytes_ ABSL_GUARDED_BY(queues_mu_) = 0;  // The size of the last measured object.
  uint64_t newcomers_ ABSL_GUARDED_BY(queues_mu_) = 0;   // New objects that found the table full.
  // The hashes of objects that were declined, or have left the small queue unread. A new hash
  // overwrites an old one, and there are about as many places as objects.
  std::vector<uint64_t> ghosts_ ABSL_GUARDED_BY(queues_mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_OBJECT_TABLE_H_
