#include "vigil/internal/write/cache_node_writes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "engine/types/rule.h"

namespace vigil {
namespace {

// An empty batch counts, because the master uses one to record the result of a refused write.
bool IsWriteOfCaches(const Command& command) {
  if (!command.names_rule()) return command.kind == Command::Kind::kCacheFills;
  if (command.rule == internal::kBatchRule)
    return command.value.empty() && command.arguments.empty();
  const engine::Rule* const rule = engine::FindRule(command.rule);
  return rule != nullptr && rule->has(engine::Rule::kOfCaches);
}

bool IsWriteOfTable(const Command& command) {
  constexpr internal::RuleId kRules[] = {"string.set", "key.expire", internal::kCheckRule};
  return std::ranges::count(kRules, command.rule) > 0 &&
         command.key.database == kProtectedDatabase &&
         command.key.name.starts_with(internal::kTablePrefix);
}

// A batch is a Table::Modify on a replica, or holds the renewals of locks.
bool IsBatchOfSharedState(const Command& batch) {
  for (internal::TupleReader in(batch.value); !in.done();) {
    const auto each = in.Read<Command>();
    if (!IsWriteOfTable(each) && each.rule != "lock.renew") return false;
  }
  return true;
}

bool IsWriteOfSharedState(const Command& command) {
  // A Table::Modify on the master has no rule. The engine refuses such a command from the network.
  constexpr internal::RuleId kRules[] = {{},
                                         "publish",
                                         "rate.take",
                                         "lock.acquire",
                                         "lock.renew",
                                         "lock.release",
                                         "lock.status",
                                         "key.delete",
                                         "key.delete_many"};
  if (!command.names_rule()) return false;
  if (command.rule == internal::kBatchRule) return IsBatchOfSharedState(command);
  const bool deletes = command.rule == "key.delete" || command.rule == "key.delete_many";
  if (deletes && command.key.database != kProtectedDatabase) return false;
  return std::ranges::count(kRules, command.rule) > 0 || IsWriteOfTable(command);
}

}  // namespace

absl::Status CheckWriteOfCacheNode(const Command& command, bool holds_state) {
  if (IsWriteOfCaches(command)) return absl::OkStatus();
  if (!IsWriteOfSharedState(command)) {
    return absl::InvalidArgumentError(
        "a CacheNode holds only caches, tables, rate limits and locks; nothing was applied. Other "
        "keys, queues, collections, fenced writes and transactions need a vigil::Node");
  }
  if (holds_state) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "a CacheNode without a registry holds only caches; nothing was applied. Give all replicas a "
      "registry in the place of peers, or use a vigil::Node");
}

absl::Duration LockTtlOf(const Command& command) {
  if (command.rule != "lock.acquire") return absl::ZeroDuration();
  internal::TupleReader arguments(command.arguments);
  arguments.Unsigned();  // The caller.
  return arguments.Read<absl::Duration>();
}

absl::Status LockTerms::Check(const Command& acquire, MonoTime now) const {
  if (from == MonoTime::InfiniteFuture()) {
    return absl::UnavailableError(
        "the master grants no lock until it has read the registry; nothing was applied");
  }
  if (LockTtlOf(acquire) > ttl_max) {
    return absl::UnavailableError(absl::StrCat(
        "the ttl is above the master's registry_lease of ", absl::FormatDuration(ttl_max),
        "; nothing was applied. The lock is granted once the master has the longer lease, too"));
  }
  if (now >= from) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "this group is new, and a replica of the previous group may still hold the lock; nothing was "
      "applied. Locks are granted again in ",
      absl::FormatDuration(absl::Ceil(from - now, absl::Seconds(1)))));
}

}  // namespace vigil
