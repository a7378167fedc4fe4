#include "engine/draft/read_set.h"

#include <algorithm>
#include <cassert>

namespace vigil::engine {

void ReadSet::Add(const Workspace& workspace) {
  const LockPlan& locks = workspace.locks();
  shards_.assign(locks.shards().begin(), locks.shards().end());
  databases_ = locks.at().MapBytes();
  workspace.ForEachRead([&](const KeyRef& key, uint64_t version) {
    if (!hashes_.insert(key.stored.hash).second) return;
    KeyWatches& watches = key.stored.shard->watches();
    KeyWatches::Token& token = tokens_[ShardOf(key.stored.hash, locks.data().shards())];
    if (token == nullptr) token = watches.NewToken();
    const bool exists = version != 0;
    // No page is watched, but each change of a page also changes its collection's key.
    watches.Add(key.stored.hash, key.database, exists, token);
    const WallTime expiry = exists ? key.stored.cell->expires_at() : WallTime{};
    if (expiry != WallTime{}) expires_at_ = std::min(expiry, expires_at_.value_or(expiry));
  });
}

bool ReadSet::IsValid(const LockPlan& locks, WallTime now) const {
  assert(std::ranges::includes(locks.shards(), shards_));
  if (expires_at_ && *expires_at_ <= now) return false;
  for (const auto& [shard_id, token] : tokens_) {
    if (!locks.at()(shard_id).watches().IsValid(token)) return false;
  }
  return locks.at().MapBytes() == databases_;
}

size_t ReadSet::bytes() const {
  constexpr size_t kKeyBytes = 136;  // A node of hashes_, and an entry of a KeyWatches.
  return hashes_.size() * kKeyBytes;
}

}  // namespace vigil::engine
