#include "engine/draft/lock_plan.h"

#include <algorithm>

#include "engine/record/cache_marks.h"

namespace vigil::engine {

[[gnu::noinline]] void LockPlan::AddOwn(std::string_view key) {
  AddShard(ShardOf(data_.Hash(kOwnDatabase, key), data_.shards()));
}

[[gnu::noinline]] size_t LockPlan::ShardOfMark(std::string_view key) const {
  return ShardOf(data_.Hash(kOwnDatabase, BucketKey(MarkId::Of(key))), data_.shards());
}

[[gnu::noinline, gnu::flatten]] void LockPlan::LockSeveral(absl::FunctionRef<void()> on_wait) {
  Several& all = several();
  for (size_t i = 0; all_keys_ && i < data_.shards(); ++i) all.shards.Add(i);
  do {
    all.keys.clear();
    for (const KeyName& name : names_.first(all_keys_ ? 0 : names_.size())) {
      const Key& key = all.keys.emplace_back(Hash(name));
      all.shards.Add(ShardOf(key.stored.hash, data_.shards()));
    }
    keys_ = absl::MakeSpan(all.keys);
    last_ = keys_.empty() ? nullptr : keys_.data();
    const absl::Span<const size_t> shards = all.shards.Sorted();
    at_ = data_.Lock(shards, on_wait);
    locked_ = shards;
  } while (!FindSeveral());
}

bool LockPlan::FindSeveral() {
  // Prefetch for all keys first, so that their cache misses overlap. Valkey 8 does this, too.
  for (Key& key : keys_) {
    key.stored.shard = &at_(ShardOf(key.stored.hash, data_.shards()));
    key.stored.shard->PrefetchBucket(key.stored.hash);
  }
  for (Key& key : keys_) key.stored.cell = key.stored.shard->PrefetchCell(key.stored.hash);
  bool swapped = false;
  std::vector<size_t> missing;
  const KeyName* name = names_.data();
  for (Key& key : keys_) {
    const auto [shard, hash, likely] = key.stored;
    key.Found({shard, hash, shard->FindStored(hash, key.database, key.name, likely)});
    swapped |= at_.Physical(name++->database) != key.database;
    // Skip a repeated key, because a pipeline often names the same collection many times.
    if (&key != keys_.data() && key.stored.cell != nullptr &&
        key.stored.cell == (&key - 1)->stored.cell)
      continue;
    const std::optional<size_t> further = FurtherShardOf(key);
    if (further && !std::ranges::binary_search(locked_, *further)) missing.push_back(*further);
  }
  if (!swapped && missing.empty()) return true;
  Unlock();
  for (const size_t shard_id : missing) several_->shards.Add(shard_id);
  return false;
}

[[gnu::noinline]] CellRef LockPlan::FindOther(uint8_t physical, std::string_view key) {
  for (Key* near = last_; near != nullptr && near != keys_.end() && near - last_ < 2; ++near) {
    if (!near->Is(physical, key)) continue;
    if (!near->is_current()) near->Found(at_.Find(near->stored.hash, physical, key));
    return (last_ = near)->stored;
  }
  const uint64_t hash = data_.Hash(physical, key);
  if (all_keys_) return at_.Find(hash, physical, key);
  // Check that the key's hash was declared, not just that its shard is locked. Otherwise the hash
  // seed would decide whether the use of an undeclared key is detected.
  std::vector<uint64_t>& hashes = several().hashes;
  if (hashes.empty()) {
    for (const Key& each : keys_) hashes.push_back(each.stored.hash);
    std::ranges::sort(hashes);
  }
  // Without its hash, an undeclared key matches no change of a resumed draft. Such a change could
  // lead to the pages of a collection, whose shard is not locked.
  if (!std::ranges::binary_search(hashes, hash)) return {};
  return at_.Find(hash, physical, key);
}

}  // namespace vigil::engine
