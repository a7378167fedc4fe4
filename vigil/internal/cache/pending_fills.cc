#include "vigil/internal/cache/pending_fills.h"

#include <algorithm>
#include <cassert>

namespace vigil {
namespace {

// The approximate memory use of a fill's six allocations, excluding its key and its entry.
constexpr size_t kFillOverheadBytes = 400;

}  // namespace

const Fill* PendingFills::Find(VersionedKey key) const {
  const auto found = by_key_.find(key);
  return found == by_key_.end() ? nullptr : &found->second->fill;
}

void PendingFills::Touch(VersionedKey key) {
  const Slots::iterator slot = by_key_.at(key);
  Slots& list = ListOf(*slot);
  list.splice(list.end(), list, slot);
}

void PendingFills::Add(Fill fill, bool is_local, size_t bytes_max) {
  const uint64_t sequence = fill.stamp.sequence;
  if (const auto earlier = by_key_.find(fill.name()); earlier != by_key_.end()) {
    if (earlier->second->fill.stamp.sequence > sequence) return;
    Remove(earlier->second, /*counts_as_dropped=*/false);
  }
  const size_t bytes = kFillOverheadBytes + fill.key.size() + fill.entry->encoded_bytes();

  // Build the list element in a temporary list, and move it to slots_ only after by_key_ refers to
  // it. A failed allocation then leaves slots_ and by_key_ consistent.
  Slots added;
  const auto slot = added.insert(added.end(), {std::move(fill), bytes});
  by_key_.emplace(slot->fill.name(), slot);
  slots_.splice(slots_.end(), added);
  bytes_ += bytes;
  CacheStatus& status = slot->fill.cache->status;
  ++status.pending_fills;
  status.pending_bytes += bytes;
  if (!is_local) unsent_.emplace(sequence, slot);
  if (!is_local && slot->fill.ends_claim) urgent_.emplace(sequence, slot);
  EvictDownTo(bytes_max);
  AssertInvariants(*slot);
}

bool PendingFills::BeginCopy(VersionedKey key) {
  Slot& slot = *by_key_.at(key);
  const uint64_t sequence = slot.fill.stamp.sequence;
  if (!unsent_.contains(sequence) ||
      std::ranges::binary_search(batch_, sequence, {}, &Sent::sequence))
    return false;
  slot.may_be_stored = true;
  return true;
}

void PendingFills::VisitUnsent(bool only_urgent, absl::FunctionRef<Visit(const Fill&)> visit) {
  const auto& fills = only_urgent ? urgent_ : unsent_;
  for (auto it = fills.begin(); it != fills.end();) {
    const auto [sequence, slot] = *it++;
    const Visit next = visit(slot->fill);
    if (next == Visit::kStop) return;
    if (next != Visit::kKeepLocal) continue;
    unsent_.erase(sequence);
    urgent_.erase(sequence);
  }
}

void PendingFills::BeginBatch(absl::Span<const Fill> fills) {
  assert(batch_.empty());
  batch_.reserve(fills.size());
  for (const Fill& fill : fills)
    batch_.push_back({fill.stamp.sequence, fill.entry != Find(fill.name())->entry});
  assert(std::ranges::is_sorted(batch_, {}, &Sent::sequence));
}

void PendingFills::EndBatch(const FillsAnswer& answer, uint64_t record, bool is_in_doubt) {
  const std::vector<FillResult>& results = answer.results;
  const std::vector<Sent> batch = std::exchange(batch_, {});
  // Count first, because the second loop can run out of memory.
  for (size_t i = 0; i < batch.size(); ++i) {
    const bool may_be_stored =
        !batch[i].is_placeholder &&
        (i < results.size() ? results[i] == FillResult::kStored : is_in_doubt);
    if (NamedCache* const cache = batch[i].counted_in) {
      --cache->status.pending_fills;
      cache->status.dropped_fills += !may_be_stored;
    } else if (const auto found = unsent_.find(batch[i].sequence); found != unsent_.end()) {
      // The master answers kOutdated to the repetition of a fill that it has stored.
      found->second->may_be_stored |= may_be_stored;
    }
  }
  for (size_t i = 0; i < std::min(batch.size(), results.size()); ++i) {
    const auto found = unsent_.find(batch[i].sequence);
    if (found == unsent_.end()) continue;
    const Slots::iterator slot = found->second;
    const bool is_refused =
        results[i] != FillResult::kStored && results[i] != FillResult::kOutdated;
    if (is_refused && !batch[i].is_placeholder &&
        answer.IsOversized(slot->fill.entry->encoded_bytes()))
      continue;
    unsent_.erase(found);
    urgent_.erase(batch[i].sequence);
    slot->fill.cache->status.oversized_fills += batch[i].is_placeholder;
    if (is_refused || batch[i].is_placeholder) continue;
    if (slot->fill.is_contested && slot->fill.entry->kind != engine::CacheEntry::Kind::kTombstone) {
      Retain(slot);
      continue;
    }
    awaiting_.emplace(std::pair(record, batch[i].sequence), slot);
    slot->record = record;
    AssertInvariants(*slot);
  }
}

void PendingFills::Retain(Slots::iterator slot) {
  slot->is_retained = true;
  retained_.splice(retained_.end(), slots_, slot);
  CacheStatus& status = slot->fill.cache->status;
  --status.pending_fills;
  status.dropped_fills += !slot->may_be_stored;
}

void PendingFills::RemoveUpTo(uint64_t index, absl::FunctionRef<void(const Fill&)> removed) {
  while (!awaiting_.empty() && awaiting_.begin()->first.first <= index) {
    const Slots::iterator slot = awaiting_.begin()->second;
    removed(slot->fill);
    Remove(slot, /*counts_as_dropped=*/true);
  }
}

void PendingFills::RemoveWhile(absl::FunctionRef<bool(const Fill&)> is_useless) {
  for (Slots* const list : {&slots_, &retained_}) {
    while (!list->empty() && is_useless(list->front().fill))
      Remove(list->begin(), /*counts_as_dropped=*/true);
  }
}

void PendingFills::EvictDownTo(size_t bytes_max) {
  while (bytes_ > bytes_max && by_key_.size() > 1) {
    const Slots::iterator slot = retained_.empty() ? slots_.begin() : retained_.begin();
    if (!slot->is_retained) lost_.Note(engine::MarkId::Of(slot->fill.key).hash, MissCause::kNoRoom);
    Remove(slot, /*counts_as_dropped=*/true);
  }
}

void PendingFills::Remove(Slots::iterator slot, bool counts_as_dropped) {
  AssertInvariants(*slot);
  const uint64_t sequence = slot->fill.stamp.sequence;
  CacheStatus& status = slot->fill.cache->status;
  status.pending_bytes -= slot->bytes;
  // A tombstone stands for a value that was already counted as dropped, or was not to be cached.
  const bool counts = counts_as_dropped && !slot->may_be_stored && !slot->fill.is_stopgap &&
                      slot->fill.entry->kind != engine::CacheEntry::Kind::kTombstone;
  const auto sent = std::ranges::lower_bound(batch_, sequence, {}, &Sent::sequence);
  if (counts && sent != batch_.end() && sent->sequence == sequence) {
    sent->counted_in = slot->fill.cache;
  } else if (!slot->is_retained) {
    --status.pending_fills;
    status.dropped_fills += counts;
  }
  bytes_ -= slot->bytes;
  unsent_.erase(sequence);
  urgent_.erase(sequence);
  awaiting_.erase({slot->record, sequence});
  by_key_.erase(slot->fill.name());
  ListOf(*slot).erase(slot);
}

void PendingFills::AssertInvariants([[maybe_unused]] const Slot& slot) const {
  assert(by_key_.size() == slots_.size() + retained_.size() &&
         Find(slot.fill.name()) == &slot.fill);
  // A fill is unsent, awaits its record, or is local or retained.
  assert(unsent_.size() + awaiting_.size() <= slots_.size() && urgent_.size() <= unsent_.size());
  assert(slot.record == 0 || (awaiting_.contains({slot.record, slot.fill.stamp.sequence}) &&
                              !unsent_.contains(slot.fill.stamp.sequence)));
  assert(slot.bytes <= slot.fill.cache->status.pending_bytes);
  assert(slot.fill.cache->status.pending_bytes <= bytes_);
  assert(by_key_.size() > 1 || bytes_ == slot.bytes);
}

}  // namespace vigil
