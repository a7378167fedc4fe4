#include "vigil/internal/write/load_leases.h"

#include <algorithm>

#include "engine/record/hash.h"

namespace vigil {

uint64_t LoadLeases::HashOf(int database, std::string_view key) const {
  return engine::HashKey(static_cast<uint8_t>(database), key, seed_);
}

uint64_t LoadLeases::Acquire(const Operation& operation, uint64_t gate) {
  const uint64_t hash = HashOf(operation.database, operation.key);
  MutexLock lock(mu_);
  if (leases_.size() == kLeasesMax) leases_.clear();
  Lease& lease = leases_[hash];
  if (lease.number == 0 || lease.gate != gate) {
    lease = {.number = ++last_,
             .gate = gate,
             .database = operation.database,
             .head = std::string(operation.key.substr(0, kHeadBytes))};
  }
  any_ = true;
  return lease.number;
}

bool LoadLeases::Holds(const Operation& operation, uint64_t lease,
                       uint64_t gate) {
  const uint64_t hash = HashOf(operation.database, operation.key);
  MutexLock lock(mu_);
  const auto found = leases_.find(hash);
  return found != leases_.end() && found->second.number == lease &&
         found->second.gate == gate;
}

bool LoadLeases::Claim(const Operation& operation, uint64_t lease, MonoTime now,
                       absl::Duration length) {
  const uint64_t hash = HashOf(operation.database, operation.key);
  MutexLock lock(mu_);
  const auto found = leases_.find(hash);
  if (found == leases_.end() || found->second.number != lease ||
      now < found->second.claimed_until)
    return false;
  found->second.claimed_until = now + std::min(length, absl::Minutes(1));
  return true;
}

void LoadLeases::RevokePrefix(const Operation& operation) {
  const std::string_view head = operation.key.substr(0, kHeadBytes);
  MutexLock lock(mu_);
  std::erase_if(leases_, [&](const auto& each) {
    return each.second.database == operation.database &&
           each.second.head.starts_with(head);
  });
  any_ = !leases_.empty();
}

void LoadLeases::RevokeSome(const Command& command) {
  MutexLock lock(mu_);
  if (command.kind == Command::Kind::kFlushDatabase ||
      command.kind == Command::Kind::kFlushAll ||
      command.kind == Command::Kind::kSwapDatabases) {
    leases_.clear();
  }
  ForEachKey(command, [&](const KeyName& key) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    leases_.erase(HashOf(key.database, key.name));
  });
  any_ = !leases_.empty();
}

}  // namespace vigil
