#include "vigil/internal/cache/object_table.h"

#include <algorithm>
#include <optional>

#include "engine/base/out_of_memory.h"
#include "engine/record/hash.h"

namespace vigil {
namespace {

// The small queue may keep one part in kSmallQueueShare of the bound, as S3-FIFO's authors advise.
constexpr size_t kSmallQueueShare = 10;

}  // namespace

ObjectTable::Name ObjectTable::NameOf(std::string_view key, internal::ObjectDecoder decoder) const {
  return {engine::HashKey(0, key, seed_), decoder, key};
}

[[gnu::flatten]] ObjectTable::Found ObjectTable::Find(std::string_view key,
                                                      internal::ObjectDecoder decoder) {
  const Name name = NameOf(key, decoder);
  Stripe& stripe = StripeOf(name);
  const MutexLock lock(stripe.mu);
  const auto found = stripe.slots.find(name);
  if (found == stripe.slots.end()) return {};
  Slot& slot = *found->second;
  // Testing first leaves the cache line shared among the processors that read a popular object.
  if (!slot.was_read.load(std::memory_order_relaxed))
    slot.was_read.store(true, std::memory_order_relaxed);
  return slot.found;
}

void ObjectTable::Remember(std::string_view key, internal::ObjectDecoder decoder,
                           engine::ValueId id, const internal::DecodedObject& decoded,
                           const Gauge& gauge, size_t bytes_max) {
  if (!id) return;
  Slots fresh, removed;
  const bool is_built = CatchBadAlloc([&] {
    Slot& slot = fresh.emplace_back();
    slot.key = key;
    slot.name = NameOf(slot.key, decoder);
    slot.found = {id, decoded.object};
    // A codec may report any size, and the sum must not overflow.
    slot.bytes = std::min(decoded.bytes, SIZE_MAX / 4) + key.size() + kOverheadBytes;
    slot.gauge = gauge;
  });
  if (!is_built) return;
  if (!queues_mu_.TryLock()) return;
  try {
    Admit(fresh, bytes_max, removed);
  } catch (const std::bad_alloc&) {
    // The table is consistent, and only lacks the new object.
  }
  queues_mu_.Unlock();
}

void ObjectTable::Admit(Slots& fresh, size_t bytes_max, Slots& removed) {
  Slot& slot = fresh.front();
  const size_t count = small_.slots.size() + main_.slots.size() + 1;
  if (count > 2 * ghosts_.size() || ghosts_.size() > 2 * count)
    ghosts_ = std::vector<uint64_t>(count);
  slot.is_in_main = GhostOf(slot.name) == slot.name.hash;

  Stripe& stripe = StripeOf(slot.name);
  std::optional<Slots::iterator> previous;
  {
    const MutexLock lock(stripe.mu);
    if (const auto found = stripe.slots.find(slot.name); found != stripe.slots.end())
      previous = found->second;
  }
  if (previous) {
    if ((*previous)->found.id == slot.found.id) return;  // Another caller has decoded it, too.
    slot.is_in_main = true;                              // The key is being read again.
    Remove(*previous, removed);
  }
  if (!MakeRoom(slot, bytes_max, removed)) {
    GhostOf(slot.name) = slot.name.hash;
    return;
  }
  {
    const MutexLock lock(stripe.mu);
    stripe.slots.emplace(slot.name, fresh.begin());
  }
  Queue& queue = QueueOf(slot);
  queue.slots.splice(queue.slots.end(), fresh);
  queue.bytes += slot.bytes;
  *slot.gauge += slot.bytes;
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
      Remove(queue.slots.begin(), removed);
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
    if (!oldest->is_in_main) GhostOf(oldest->name) = oldest->name.hash;
    return Remove(oldest, removed);
  }
  oldest->is_in_main = true;
  queue.bytes -= oldest->bytes;
  main_.bytes += oldest->bytes;
  main_.slots.splice(main_.slots.end(), queue.slots, oldest);
}

void ObjectTable::Remove(Slots::iterator slot, Slots& removed) {
  Stripe& stripe = StripeOf(slot->name);
  {
    const MutexLock lock(stripe.mu);
    stripe.slots.erase(slot->name);
  }
  Queue& queue = QueueOf(*slot);
  queue.bytes -= slot->bytes;
  *slot->gauge -= slot->bytes;
  removed.splice(removed.end(), queue.slots, slot);
}

void ObjectTable::Clear() {
  Slots removed;
  const MutexLock lock(queues_mu_);
  while (!small_.slots.empty()) Remove(small_.slots.begin(), removed);
  while (!main_.slots.empty()) Remove(main_.slots.begin(), removed);
}

}  // namespace vigil
