#include "vigil/internal/cache/object_table.h"

#include <algorithm>
#include <bit>
#include <exception>
#include <new>
#include <utility>

#include "engine/base/coding.h"
#include "engine/record/hash.h"

namespace vigil {
namespace {

// The small queue may keep one part in kSmallQueueShare of the bound, as S3-FIFO's authors advise.
constexpr size_t kSmallQueueShare = 10;
// A full table still takes one in so many new objects into the small queue.
constexpr uint64_t kNewcomerSample = 8;
// It takes one in so many directly into the main queue. Popular keys may overwrite each other's
// ghosts, and be too large for the small queue. They would then never displace unread objects.
constexpr uint64_t kMainSample = 16 * kNewcomerSample;

}  // namespace

// --- Stripes

ObjectTable::Slot* ObjectTable::Stripe::Find(const Name& name) {
  if (buckets.empty()) return nullptr;
  for (Slot* slot = BucketOf(name.hash); slot != nullptr; slot = slot->next) {
    if (slot->hash == name.hash && slot->cache_bytes == name.cache.object_bytes &&
        slot->decoder == name.decoder && engine::BytesEqual(slot->key, name.key))
      return slot;
  }
  return nullptr;
}

void ObjectTable::Stripe::Insert(Slot& slot) {
  const FairLock lock(mu);
  // Keep at least two buckets for each slot, so that a lookup rarely visits another key's slot.
  if (const size_t wanted = std::bit_ceil(2 * (slots + 1));
      buckets.size() < wanted || buckets.size() > 2 * wanted) {
    for (Slot* chain : std::exchange(buckets, std::vector<Slot*>(wanted))) {
      while (Slot* const moved = chain) {
        chain = moved->next;
        moved->next = std::exchange(BucketOf(moved->hash), moved);
      }
    }
  }
  slot.next = std::exchange(BucketOf(slot.hash), &slot);
  ++slots;
}

void ObjectTable::Stripe::Erase(const Slot& slot) {
  const FairLock lock(mu);
  Slot** link = &BucketOf(slot.hash);
  while (*link != &slot) link = &(*link)->next;
  *link = slot.next;
  --slots;
}

// --- The table

ObjectTable::Name ObjectTable::NameOf(const NamedCache& cache, std::string_view key,
                                      internal::ObjectDecoder decoder) const {
  return {engine::HashKey(0, key, seed_ ^ cache.hash), cache, key, decoder};
}

[[gnu::flatten]] ObjectTable::Found ObjectTable::Find(const NamedCache& cache, std::string_view key,
                                                      internal::ObjectDecoder decoder) {
  const Name name = NameOf(cache, key, decoder);
  Stripe& stripe = StripeOf(name.hash);
  const FairLock lock(stripe.mu);
  Slot* const slot = stripe.Find(name);
  if (slot == nullptr) return {};
  // Testing first leaves the cache line shared among the processors that read a popular object.
  if (!slot->was_read.load(std::memory_order_relaxed))
    slot->was_read.store(true, std::memory_order_relaxed);
  return slot->found;
}

void ObjectTable::Remember(const NamedCache& cache, std::string_view key,
                           internal::ObjectDecoder decoder, engine::ValueId id,
                           const internal::DecodedObject& decoded, size_t bytes_max) {
  if (!id) return;
  const Name name = NameOf(cache, key, decoder);
  if (!IsCandidate(name, bytes_max)) return;
  Slots fresh, removed;
  try {
    Slot& slot = fresh.emplace_back();
    slot.key = key;
    slot.self = fresh.begin();
    slot.hash = name.hash;
    slot.decoder = decoder;
    slot.found = {id, decoded.object};
    // A codec may report any size, and the sum must not overflow.
    slot.bytes = std::min(decoded.space_used(), SIZE_MAX / 4) + key.size() + kOverheadBytes;
    if (cache.entry_prefix.size() + key.size() > kShortKeyBytesMax) {
      slot.found.long_key = std::make_shared<const std::string>(cache.entry_prefix + slot.key);
      slot.bytes += slot.found.long_key->capacity();
    }
    slot.cache_bytes = cache.object_bytes;
  } catch (const std::exception&) {
    return;  // Memory has run out, or the codec cannot measure the object.
  }
  if (!queues_mu_.TryLock()) return;
  try {
    Admit(name, fresh, bytes_max, removed);
  } catch (const std::bad_alloc&) {
    // The table is consistent, and only lacks the new object.
  }
  queues_mu_.Unlock();
}

bool ObjectTable::IsCandidate(const Name& name, size_t bytes_max) {
  if (!queues_mu_.TryLock()) return false;
  const size_t bytes = small_.bytes + main_.bytes;
  // Above the bound, which has then been lowered, Admit() must evict.
  const bool is_full = bytes <= bytes_max && bytes + newest_bytes_ > bytes_max;
  bool is_candidate =
      !is_full || ghosts_.empty() || GhostOf(name.hash) == name.hash || SlotOf(name);
  if (!is_candidate) {
    is_candidate = ++newcomers_ % kNewcomerSample == 0;
    // Admit() puts an object that has a ghost into the main queue.
    if (!is_candidate || newcomers_ % kMainSample == 0) GhostOf(name.hash) = name.hash;
  }
  queues_mu_.Unlock();
  return is_candidate;
}

ObjectTable::Slot* ObjectTable::SlotOf(const Name& name) {
  Stripe& stripe = StripeOf(name.hash);
  const FairLock lock(stripe.mu);
  return stripe.Find(name);
}

void ObjectTable::Admit(const Name& name, Slots& fresh, size_t bytes_max, Slots& removed) {
  Slot& slot = fresh.front();
  const size_t count = small_.slots.size() + main_.slots.size() + 1;
  if (count > 2 * ghosts_.size() || ghosts_.size() > 2 * count)
    ghosts_ = std::vector<uint64_t>(count);
  slot.is_in_main = GhostOf(slot.hash) == slot.hash;
  newest_bytes_ = slot.bytes;
  if (Slot* const previous = SlotOf(name)) {
    if (previous->found.id == slot.found.id) return;  // Another caller has decoded it, too.
    slot.is_in_main = true;                           // The key is being read again.
    Remove(*previous, removed);
  }
  if (!MakeRoom(slot, bytes_max, removed)) {
    GhostOf(slot.hash) = slot.hash;
    return;
  }
  StripeOf(slot.hash).Insert(slot);
  Queue& queue = QueueOf(slot);
  queue.slots.splice(queue.slots.end(), fresh);
  queue.bytes += slot.bytes;
  *slot.cache_bytes += slot.bytes;
}

// Returns false if `fresh` itself is the object to evict. The bound may have been lowered, so the
// other objects are brought within it even then.
bool ObjectTable::MakeRoom(const Slot& fresh, size_t bytes_max, Slots& removed) {
  size_t needed = fresh.bytes <= bytes_max ? fresh.bytes : 0;
  // Readers could mark the objects as fast as this loop unmarks them. After each object has had its
  // chances in both queues, the marks are ignored.
  size_t chances = 2 * (small_.slots.size() + main_.slots.size());
  while (small_.bytes + main_.bytes + needed > bytes_max) {
    const size_t in_small = small_.bytes + (fresh.is_in_main ? 0 : needed);
    Queue& queue = in_small > bytes_max / kSmallQueueShare || main_.slots.empty() ? small_ : main_;
    if (queue.slots.empty()) {
      needed = 0;
    } else if (chances == 0) {
      Remove(queue.slots.front(), removed);
    } else {
      --chances;
      EvictOrPromote(queue, removed);
    }
  }
  return needed != 0;
}

void ObjectTable::EvictOrPromote(Queue& queue, Slots& removed) {
  const Slots::iterator oldest = queue.slots.begin();
  if (!oldest->was_read.exchange(false, std::memory_order_relaxed)) {
    if (!oldest->is_in_main) GhostOf(oldest->hash) = oldest->hash;
    return Remove(*oldest, removed);
  }
  oldest->is_in_main = true;
  queue.bytes -= oldest->bytes;
  main_.bytes += oldest->bytes;
  main_.slots.splice(main_.slots.end(), queue.slots, oldest);
}

void ObjectTable::Remove(Slot& slot, Slots& removed) {
  StripeOf(slot.hash).Erase(slot);
  Queue& queue = QueueOf(slot);
  queue.bytes -= slot.bytes;
  *slot.cache_bytes -= slot.bytes;
  removed.splice(removed.end(), queue.slots, slot.self);
}

void ObjectTable::Clear() {
  Slots removed;
  const MutexLock lock(queues_mu_);
  while (!small_.slots.empty()) Remove(small_.slots.front(), removed);
  while (!main_.slots.empty()) Remove(main_.slots.front(), removed);
}

}  // namespace vigil
