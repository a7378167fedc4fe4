#include "engine/housekeeping/lazy_free.h"

#include <vector>

#include "engine/base/coding.h"
#include "engine/record/head.h"
#include "engine/record/page.h"

namespace vigil::engine {
namespace {

// The maximum number of pages that one record deletes. This takes about 0.1 ms, because each page
// must be read to find the pages that it refers to.
constexpr int kPagesPerRecord = 64;

}  // namespace

bool LazyFree::DeleteHead(const CellCopy& head, Cause cause) {
  const Head decoded = Head::Decode(head.entry.value);
  std::string effects;
  AppendEffect(
      {.type = RecordType::kDelete, .key = head.key, .database = head.database, .cause = cause},
      effects);
  AppendEffect({.key = PageKey(decoded.id, 0),
                .value = decoded.Orphan(),
                .database = PageDatabaseOf(head.database)},
               effects);
  RecordView record{.type = RecordType::kBatch, .value = effects};
  DataSet::Effects changed = data_.EffectsOf(record);
  data_.ReadMany(changed.shards.Sorted(), [&](DataSet::At at) {
    const uint64_t hash = data_.Hash(head.database, head.key);
    const KeyState present = StateOf(at.Find(hash, head.database, head.key).cell);
    // Give up if the key has changed since it was copied. The value is compared, too, because after
    // a resync the same version may belong to a different write.
    if (present.version != head.entry.version || present.value != head.entry.value) return;
    record.index = log_.Append(record);
    if (record.index != 0) DataSet::Commit(data_, at).Apply(changed, record.index);
  });
  if (record.index != 0) log_.Announce();
  return record.index != 0;
}

bool LazyFree::FreeSome() {
  if (data_.orphans() == 0 || !log_.gate_open() || !log_.HasCapacity(/*adds=*/false) ||
      !log_.accepts())
    return false;
  const size_t first = shard_id_;
  for (size_t i = 0; i < data_.shards(); ++i) {
    const size_t shard_id = (first + i) % data_.shards();
    if (!data_.WriteLowPriority(shard_id, [this](Shard& shard) { return FreeSomeIn(shard); }))
      continue;
    shard_id_ = shard_id;
    log_.Announce();
    return true;
  }
  return false;
}

bool LazyFree::FreeSomeIn(Shard& shard) {
  if (shard.orphans().empty()) return false;
  const uint8_t database = shard.orphans().begin()->first;
  const uint64_t id = shard.orphans().begin()->second;
  const auto find = [&](uint64_t number) {
    const PageKey key(id, number);
    return shard.FindStored(data_.Hash(database, key), database, key);
  };
  const Cell* const orphan = find(0);
  // Page 0 of a deleted collection (its *orphan*) lists the pages still to be freed. If it is not
  // found, a FLUSHDB has since hidden it along with those pages. Every node erases flushed entries
  // by itself, so no record is needed.
  if (orphan == nullptr) {
    shard.EraseSomeFlushed();
    return true;
  }
  // The pages still to be deleted. The traversal is depth-first, so this stack holds only the
  // children of the pages on one path through the tree.
  std::vector<uint64_t> pending;
  std::string_view listed = orphan->value();
  for (uint64_t number = 0; TakeVarint(listed, number);) pending.push_back(number);

  std::string effects;
  for (int i = 0; i < kPagesPerRecord && !pending.empty(); ++i) {
    const Cell* const page = find(pending.back());
    pending.pop_back();
    if (page == nullptr) continue;
    ForEachChild(page->value(), [&](uint64_t child) { pending.push_back(child); });
    AppendEffect({.type = RecordType::kDelete, .key = page->key(), .database = database}, effects);
  }
  std::string rest;
  for (const uint64_t number : pending) AppendVarint(number, rest);
  AppendEffect({.type = rest.empty() ? RecordType::kDelete : RecordType::kSet,
                .key = orphan->key(),
                .value = rest,
                .database = database},
               effects);

  RecordView record{.type = RecordType::kBatch, .value = effects};
  record.index = log_.Append(record);
  if (record.index == 0) return false;
  data_.MustFinish([&] {
    ForEachEffect(record, [&](const RecordView& effect) {
      shard.Apply(data_.Hash(database, effect.key), effect);
    });
  });
  return true;
}

}  // namespace vigil::engine
