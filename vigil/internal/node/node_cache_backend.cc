#include "vigil/internal/node/node_cache_backend.h"

#include <algorithm>

#include "engine/keyspace/key_waiters.h"

namespace vigil {

void NodeCacheBackend::NoteLocalInvalidation(std::string_view key) {
  const bool is_entry = engine::MarkId::Of(key).scope == engine::CacheScope::kEntry;
  ports_.engine.waiters()->OnCacheChange(is_entry ? key : engine::kAnyCacheEntry);
}

// A replica in a full sync could send its fills, but would have to keep them until the sync ends.
bool NodeCacheBackend::reaches_master() const {
  if (ports_.replicator.write_terms().epoch) return ports_.commands.admission().AdmitsFills();
  return static_cast<bool>(ports_.replicator.followed().epoch);
}

absl::Status NodeCacheBackend::CheckDeliverable() const {
  if (!limits().is_shared) return engine::CachesNotAllowedError();
  return LacksQuorum() ? NoQuorumError() : absl::OkStatus();
}

// A master that lacks a quorum refuses a write at once by itself, also a forwarded one.
bool NodeCacheBackend::LacksQuorum() const {
  if (ports_.replicator.write_terms().epoch || ports_.replicator.followed().epoch) return false;
  const replication::Configuration members = ports_.replicator.view().configuration;
  const std::vector<sentinel::PeerReport> peers = ports_.peers();
  const auto is_down = [&](const std::string& name) {
    return std::ranges::any_of(
        peers, [&](const PeerStatus& peer) { return peer.name == name && peer.sdown; });
  };
  if (members.members.empty())
    return !peers.empty() && std::ranges::all_of(peers, &PeerStatus::sdown);
  return !members.IsCommitQuorum(
      [&](const replication::Member& member) { return !is_down(member.name); });
}

}  // namespace vigil
