#include "vigil/write/leases.h"

#include <climits>

#include "engine/record/hash.h"
#include "engine/types/rule.h"

namespace vigil {
namespace {

decltype(engine::RuleCall::keys) KeysNamedBy(const Operation& operation) {
  const engine::KeyName first{operation.key, operation.database};
  if (operation.kind == Operation::Kind::kPublish) return {};
  if (operation.kind == Operation::Kind::kRename)
    return {first, {operation.value, operation.database}};
  if (operation.kind != Operation::Kind::kRule) return {first};
  // The write itself checks the limits.
  return engine::RuleCall::Of({.database = static_cast<uint8_t>(first.database),
                               .key = first.name,
                               .value = operation.value},
                              {.key_bytes_max = SIZE_MAX, .databases = INT_MAX})
      .value_or(engine::RuleCall{})
      .keys;
}

}  // namespace

uint64_t Leases::HashOf(int database, std::string_view key) const {
  return engine::HashKey(static_cast<uint8_t>(database), key, seed_);
}

uint64_t Leases::Acquire(const Operation& operation, uint64_t gate) {
  const uint64_t hash = HashOf(operation.database, operation.key);
  MutexLock lock(mu_);
  if (leases_.size() == kLeasesMax) leases_.clear();
  Lease& lease = leases_[hash];
  if (lease.number == 0 || lease.gate != gate) lease = {++last_, gate};
  any_ = true;
  return lease.number;
}

bool Leases::Holds(const Operation& operation, uint64_t lease, uint64_t gate) {
  const uint64_t hash = HashOf(operation.database, operation.key);
  MutexLock lock(mu_);
  const auto found = leases_.find(hash);
  return found != leases_.end() && found->second.number == lease &&
         found->second.gate == gate;
}

void Leases::RevokeSome(const Command& command) {
  MutexLock lock(mu_);
  if (command.kind == Command::Kind::kFlushDatabase ||
      command.kind == Command::Kind::kFlushAll ||
      command.kind == Command::Kind::kSwapDatabases) {
    leases_.clear();
  }
  ForEachOperation(command,
                   [&](const Operation& each) ABSL_NO_THREAD_SAFETY_ANALYSIS {
                     for (const engine::KeyName& key : KeysNamedBy(each))
                       leases_.erase(HashOf(key.database, key.name));
                   });
  any_ = !leases_.empty();
}

}  // namespace vigil
