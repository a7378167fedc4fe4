#include "vigil/internal/cache/local_invalidations.h"

#include <algorithm>
#include <cassert>

namespace vigil {
namespace {

// The approximate memory use of an invalidation, excluding its key.
constexpr size_t kInvalidationOverheadBytes = 216;

}  // namespace

void LocalInvalidations::Add(NamedCache& cache, const Invalidation& invalidation) {
  Put(cache, invalidation);
}

LocalInvalidations::Items::iterator LocalInvalidations::Put(NamedCache& cache,
                                                            const Invalidation& invalidation) {
  Names added(1);  // Allocated first, so that a failed allocation changes nothing.
  const auto [it, is_new] = items_.try_emplace(
      {engine::MarkId::Of(invalidation.key).hash, invalidation.key}, Item{&cache});
  if (is_new) {
    added.front() = &it->first;
    it->second.place = added.begin();
    unkept_.splice(unkept_.end(), added);
    cache.local_invalidations.Add(invalidation.key);
  }
  it->second.sequence = std::max(it->second.sequence, invalidation.sequence);
  if (!invalidation.is_set) NeverForget(it);
  SetState(it->second, State::kSending);
  AssertInvariants(it);
  return it;
}

void LocalInvalidations::OnAnswer(const Invalidation& invalidation, std::optional<Position> record,
                                  const std::optional<LogEnd>& end, Removed removed) {
  const auto it = items_.find({engine::MarkId::Of(invalidation.key).hash, invalidation.key});
  if (it == items_.end() || it->second.state != State::kSending) return;
  if (record) NeverForget(it);
  Item& item = it->second;
  if (item.sequence != invalidation.sequence) {
    // A later write is in flight. That write now also stands for the one that has failed.
    if (!record) Keep(it, State::kSending);
    return;
  }
  if (record) {
    SetState(item, State::kDelivered);
    item.record = *record;
    if (!end || item.IsIn(*end)) {
      removed(it->first.first);
      Remove(it);
      return;
    }
    // The master has logged the invalidation, but this node does not have the record yet.
    // OnLogEnd() normally resends an invalidation if this node's epoch differs from the record's,
    // because a failover may have lost the record. If this node is still in an earlier epoch, it is
    // merely behind. Remember that epoch, so that OnLogEnd() does not resend while the node stays
    // in it.
    item.followed = end->epoch < record->epoch ? end->epoch : Epoch{};
  }
  Keep(it, record ? State::kDelivered : State::kUndelivered);
}

// Removes the invalidations that this node's log now contains. If the epoch has changed, marks the
// other delivered invalidations for resending, because the failover may have lost them.
void LocalInvalidations::OnLogEnd(const LogEnd& end, Removed removed) {
  if (!end.epoch) return;  // A node without a log keeps them all.
  const Names& delivered = NamesIn(State::kDelivered);
  for (auto next = delivered.begin(); next != delivered.end();) {
    const auto it = items_.find(**next++);
    const Item& item = it->second;
    if (item.IsIn(end)) {
      removed(it->first.first);
      Remove(it);
      continue;
    }
    const bool has_moved_on = end.epoch != item.record.epoch && end.epoch != item.followed;
    if (has_moved_on) Keep(it, State::kUndelivered);
  }
}

void LocalInvalidations::ResendDelivered() {
  const Names& delivered = NamesIn(State::kDelivered);
  while (!delivered.empty()) Keep(items_.find(*delivered.front()), State::kUndelivered);
}

std::vector<Invalidation> LocalInvalidations::TakeUndelivered(size_t bytes_max) {
  std::vector<Invalidation> taken;
  std::vector<Item*> items;
  size_t bytes = 0;
  for (const Name* name : NamesIn(State::kUndelivered)) {
    Item& item = items_.at(*name);
    bytes += RecordBytesOfInvalidation(name->second);
    if (bytes > bytes_max && !taken.empty()) break;
    taken.push_back({name->second, item.sequence});
    items.push_back(&item);
  }
  // Change the states last, so that a failed allocation above leaves them untouched.
  for (Item* item : items) SetState(*item, State::kSending);
  return taken;
}

bool LocalInvalidations::AnyOf(uint64_t hash, absl::FunctionRef<bool(const Item&)> test) const {
  for (auto it = items_.lower_bound({hash, {}}); it != items_.end() && it->first.first == hash;
       ++it) {
    if (test(it->second)) return true;
  }
  return false;
}

bool LocalInvalidations::IsLaterThan(uint64_t hash, uint64_t sequence) const {
  return AnyOf(hash, [&](const Item& item) { return item.sequence > sequence; });
}

bool LocalInvalidations::IsMissingAt(uint64_t hash, const LogEnd& end) const {
  return AnyOf(hash, [&](const Item& item) { return !item.IsIn(end); });
}

bool LocalInvalidations::HasUnacknowledged(uint64_t sequence) const {
  const auto is_awaited = [&](const Name* name) {
    const Item& item = items_.at(*name);
    return item.has_failed || item.sequence <= sequence;
  };
  return !NamesIn(State::kUndelivered).empty() ||
         std::ranges::any_of(NamesIn(State::kSending), is_awaited) ||
         std::ranges::any_of(unkept_, is_awaited);
}

bool LocalInvalidations::HasFailed(uint64_t hash) const {
  return AnyOf(hash, [](const Item& item) { return item.has_failed; });
}

std::vector<Invalidation> LocalInvalidations::ListFailed() const {
  std::vector<Invalidation> failed;
  for (const auto& [name, item] : items_) {
    if (item.has_failed) failed.push_back({name.second, item.sequence, item.is_set});
  }
  return failed;
}

std::vector<LocalInvalidations::Items::iterator> LocalInvalidations::ListKept() {
  std::vector<Items::iterator> kept;
  for (const Names& names : by_state_) {
    for (const Name* name : names) kept.push_back(items_.find(*name));
  }
  return kept;
}

void LocalInvalidations::SetState(Item& item, State state) {
  Names& former = ListOf(item);
  item.state = state;
  ListOf(item).splice(ListOf(item).end(), former, item.place);
}

void LocalInvalidations::Keep(Items::iterator it, State state) {
  Item& item = it->second;
  SetState(item, state);
  if (!std::exchange(item.is_kept, true)) {
    NamesIn(state).splice(NamesIn(state).end(), unkept_, item.place);
    KeptBytesLike(item) += kInvalidationOverheadBytes + it->first.second.size();
  }
  const bool has_failed = state != State::kDelivered;
  item.cache->status.undelivered_invalidations +=
      has_failed - std::exchange(item.has_failed, has_failed);
  AssertInvariants(it);
}

void LocalInvalidations::NeverForget(Items::iterator it) {
  if (!std::exchange(it->second.is_set, false) || !it->second.is_kept) return;
  const size_t bytes = kInvalidationOverheadBytes + it->first.second.size();
  set_bytes_ -= bytes;
  kept_bytes_ += bytes;
}

void LocalInvalidations::Remove(Items::iterator it) {
  AssertInvariants(it);
  const Item& item = it->second;
  if (item.is_kept) KeptBytesLike(item) -= kInvalidationOverheadBytes + it->first.second.size();
  item.cache->status.undelivered_invalidations -= item.has_failed;
  item.cache->local_invalidations.Remove(it->first.second);
  ListOf(item).erase(item.place);
  items_.erase(it);
}

std::optional<std::string> LocalInvalidations::Shrink(size_t bytes_max) {
  if (kept_bytes_ <= bytes_max) return std::nullopt;
  CollapseDelivered();
  // Demand room to spare, or else each further invalidation could cause a scan.
  if (kept_bytes_ <= bytes_max / 2) return std::nullopt;
  std::map<const NamedCache*, size_t> bytes;
  NamedCache* largest = nullptr;
  for (const auto it : ListKept()) {
    const auto& [name, item] = *it;
    if (item.is_set) continue;
    bytes[item.cache] += kInvalidationOverheadBytes + name.second.size();
    if (largest == nullptr || bytes[item.cache] > bytes[largest]) largest = item.cache;
  }
  if (largest == nullptr) return std::nullopt;
  Collapse(*largest);
  return std::string(largest->name());
}

size_t LocalInvalidations::ForgetOldestSets(size_t bytes_max) {
  if (set_bytes_ <= bytes_max) return 0;
  std::vector<Items::iterator> sets = ListKept();
  std::erase_if(sets, [](Items::iterator it) {
    return !it->second.is_set || it->second.state != State::kUndelivered;
  });
  std::ranges::sort(sets, {}, [](Items::iterator it) { return it->second.sequence; });
  size_t forgotten = 0;
  while (forgotten < sets.size() && set_bytes_ > bytes_max / 4 * 3) Remove(sets[forgotten++]);
  return forgotten;
}

// Replaces the acknowledged invalidations of each cache by one of the whole cache, which counts as
// acknowledged with their latest record. So it only hides this node's entries until its log has
// that record. A node that copies many entries would otherwise soon clear the group's cache.
void LocalInvalidations::CollapseDelivered() {
  for (const auto it : ListKept()) {
    const Item& item = it->second;
    NamedCache& cache = *item.cache;
    if (item.state != State::kDelivered || it->first.second == cache.clear_key) continue;
    Position record = item.record;
    if (const auto found = items_.find({cache.hash, cache.clear_key}); found != items_.end()) {
      const Item& earlier = found->second;
      if (earlier.state != State::kDelivered || earlier.record.epoch != record.epoch) continue;
      record.index = std::max(record.index, earlier.record.index);
    }
    const auto clear = Put(cache, {cache.clear_key, item.sequence});
    clear->second.record = record;
    clear->second.followed = item.followed;
    Keep(clear, State::kDelivered);
    Remove(it);
  }
}

// Saves memory by replacing the invalidations that are still pending after the application's call
// has returned (`is_kept`) with one invalidation of the whole `cache`. The replacement is added
// first, so that a failed allocation loses no invalidation.
void LocalInvalidations::Collapse(NamedCache& cache) {
  for (const auto it : ListKept()) {
    if (it->second.cache != &cache || it->first.second == cache.clear_key) continue;
    Keep(Put(cache, {cache.clear_key, it->second.sequence}), State::kUndelivered);
    Remove(it);
  }
}

void LocalInvalidations::AssertInvariants(Items::const_iterator it) const {
  [[maybe_unused]] const Item& item = it->second;
  assert(items_.size() ==
         by_state_[0].size() + by_state_[1].size() + by_state_[2].size() + unkept_.size());
  assert(*item.place == &it->first);
  // Otherwise the fast path for hits would ignore the invalidation.
  assert(item.cache->local_invalidations.MayCover(it->first.second));
  assert(item.state != State::kUndelivered || item.has_failed);
  assert(!item.has_failed || (item.is_kept && item.cache->status.undelivered_invalidations > 0));
  assert(item.cache->status.undelivered_invalidations <= item.cache->local_invalidations.size());
  assert(!item.is_kept || (item.is_set ? set_bytes_ : kept_bytes_) >=
                              kInvalidationOverheadBytes + it->first.second.size());
}

}  // namespace vigil
