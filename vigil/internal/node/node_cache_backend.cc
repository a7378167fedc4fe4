#include "vigil/internal/node/node_cache_backend.h"

#include "engine/keyspace/key_waiters.h"
#include "vigil/internal/control/quorum_outage.h"

namespace vigil {

void NodeCacheBackend::NoteLocalInvalidation(std::string_view key) {
  const bool is_entry = engine::MarkId::Of(key).scope == engine::CacheScope::kEntry;
  ports_.engine.waiters()->OnCacheChange(is_entry ? key : engine::kAnyCacheEntry);
}

// Returns false on a replica that is in a full sync. That replica could send its loaded values to
// the master, but would have to keep them in memory until the sync ends.
bool NodeCacheBackend::reaches_master() const {
  if (ports_.replicator.write_terms().epoch) return ports_.commands.admission().AdmitsFills();
  return static_cast<bool>(ports_.replicator.followed().epoch);
}

absl::Status NodeCacheBackend::CheckDeliverable() const {
  return LacksQuorum() ? NoQuorumError() : absl::OkStatus();
}

// Returns true if this node has no master, and cannot expect one soon. No check is needed while
// there is a master, because a master without a quorum refuses the write at once, even a forwarded
// write.
bool NodeCacheBackend::LacksQuorum() const {
  if (ports_.replicator.write_terms().epoch || ports_.replicator.followed().epoch) return false;
  return !ExpectsMaster(ports_.replicator.view().configuration, ports_.sentinel_status(),
                        ports_.replicator.fresh_as_of(), ports_.clock.Mono());
}

}  // namespace vigil
