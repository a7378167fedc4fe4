#include "vigil/internal/write/load_leases.h"

#include <algorithm>

#include "engine/record/hash.h"
#include "engine/types/rule.h"

namespace vigil {

uint64_t LoadLeases::HashOf(const KeyName& key) const {
  return engine::HashKey(static_cast<uint8_t>(key.database), key.name, seed_);
}

uint64_t LoadLeases::Acquire(const KeyName& key, uint64_t gate) {
  const uint64_t hash = HashOf(key);
  MutexLock lock(mu_);
  if (leases_.size() == kLeasesMax) leases_.clear();
  Lease& lease = leases_[hash];
  if (lease.number == 0 || lease.gate != gate) {
    lease = {.number = ++last_,
             .gate = gate,
             .database = key.database,
             .head = std::string(key.name.substr(0, kHeadBytes))};
  }
  any_ = true;
  return lease.number;
}

bool LoadLeases::Holds(const KeyName& key, uint64_t lease, uint64_t gate) {
  const uint64_t hash = HashOf(key);
  MutexLock lock(mu_);
  const auto found = leases_.find(hash);
  return found != leases_.end() && found->second.number == lease &&
         found->second.gate == gate;
}

bool LoadLeases::Claim(const KeyName& key, uint64_t lease, MonoTime now,
                       absl::Duration length) {
  const uint64_t hash = HashOf(key);
  MutexLock lock(mu_);
  const auto found = leases_.find(hash);
  if (found == leases_.end() || found->second.number != lease ||
      now < found->second.claimed_until)
    return false;
  found->second.claimed_until = now + std::min(length, absl::Minutes(1));
  return true;
}

void LoadLeases::RevokePrefix(const KeyName& key) {
  const std::string_view head = key.name.substr(0, kHeadBytes);
  MutexLock lock(mu_);
  std::erase_if(leases_, [&](const auto& each) {
    return each.second.database == key.database &&
           each.second.head.starts_with(head);
  });
  any_ = !leases_.empty();
}

[[gnu::noinline]] void LoadLeases::RevokeSome(const Command& command) {
  const engine::Rule* const rule = engine::FindRule(command.rule);
  if (rule == nullptr || !rule->has(engine::Rule::kDatabases))
    return ForEachKey(command, [this](const KeyName& key) { Revoke(key); });
  MutexLock lock(mu_);
  leases_.clear();
  any_ = false;
}

[[gnu::noinline]] void LoadLeases::RevokeOne(const KeyName& key) {
  MutexLock lock(mu_);
  leases_.erase(HashOf(key));
  any_ = !leases_.empty();
}

}  // namespace vigil
