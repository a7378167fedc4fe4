#include "engine/housekeeping/lazy_free.h"

#include <vector>

#include "engine/base/coding.h"
#include "engine/record/head.h"
#include "engine/record/page.h"

namespace vigil::engine {
namespace {

// Each leaf is read for its large values: about a tenth of a millisecond in all.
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
    // The version alone could be that of another history, after a resync.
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
  if (orphan == nullptr) {  // it was flushed, with its pages
    shard.EraseSomeFlushed();
    return true;
  }
  // A stack, so it holds no more than the children of one path.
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
