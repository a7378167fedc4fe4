#include "vigil/internal/control/live_policy.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "engine/keyspace/eviction.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/option_table.h"

namespace vigil {
namespace {

using replication::GroupLimits;
using replication::Mode;
using replication::Policy;

constexpr uint64_t kUnlimitedBytes = UINT64_MAX;

// The values of Policy::spared, which says which keys are never evicted: none, those without an
// expiry, or all. The numbers are stored on disk and sent on the wire.
constexpr uint64_t kSparesNone = 0;
constexpr uint64_t kSparesPersistent = 1;
constexpr uint64_t kSparesAll = 2;

uint64_t BytesIn(const Options& options) {
  return options.max_memory == 0 ? kUnlimitedBytes : options.max_memory;
}

uint64_t SparedIn(const Options& options) {
  const Eviction policy = options.eviction_policy();
  if (policy == Eviction::kNoEviction || policy == Eviction::kCacheEntries) return kSparesAll;
  return engine::IsVolatile(policy) ? kSparesPersistent : kSparesNone;
}

// Returns the arguments for Engine::RelaxMemoryLimit: the effective max_memory, and whether this
// node may evict with its own policy.
std::pair<size_t, bool> InForce(const Policy& own, const Policy& group) {
  const uint64_t bytes = std::max(own.max_memory.value, group.max_memory.value);
  return {bytes == kUnlimitedBytes ? 0 : bytes, own.spared.value >= group.spared.value};
}

}  // namespace

Policy PolicyOf(const Options& options, const Options& opened) {
  return {.mode = options.sentinel.failover_mode == FailoverMode::kAvailable ? Mode::kAvailable
                                                                             : Mode::kStrict,
          .max_memory = {BytesIn(options), BytesIn(opened)},
          .spared = {SparedIn(options), SparedIn(opened)},
          .limits = ToLimits(options)};
}

LivePolicy::LivePolicy(const Policy& own, const Options& opened, engine::Engine& engine,
                       const replication::MemberPort& member, Logger logger)
    : asked_(*own.limits),
      opened_(opened),
      engine_(engine),
      member_(member),
      logger_(std::move(logger)),
      engine_options_(MakeEngineOptions(opened)),
      inherits_(InheritsEviction(opened, opened)) {
  SetOwn(own);
  Update();
}

// Sets the engine's limits with mu_ held, so that a concurrent SetOwn() cannot overwrite them with
// older values.
void LivePolicy::Update() {
  const replication::Configuration recorded = member_.view().configuration;
  const bool evicts_keys = recorded.policy && recorded.policy->spared.value == kSparesNone;
  if (group_evicts_keys_.exchange(evicts_keys) != evicts_keys && inherits_) {
    const MutexLock turn(update_mu_);
    ConfigureEngine();
  }
  const MutexLock lock(mu_);
  const auto before = InForce(own_, group_);
  group_ = recorded.policy.value_or(Policy{.mode = own_.mode});
  if (const auto after = InForce(own_, group_); after != before)
    engine_.RelaxMemoryLimit(after.first, after.second);
  const GroupLimits limits = group_.limits.value_or(asked_);
  engine_.SetLimits(static_cast<int>(limits.databases), limits.max_key_bytes,
                    limits.max_value_bytes,
                    {.group_protocol = recorded.version == 0 ? 0 : recorded.protocol});
}

// Gives the engine its new eviction policy before calling SetOwn(). Eviction is off while this
// node's policy would evict keys that the group's policy protects. SetOwn() may turn it on again,
// and the old policy must no longer be in place by then.
void LivePolicy::SetOptions(const Options& options) {
  {
    const MutexLock turn(update_mu_);
    engine_options_ = MakeEngineOptions(options);
    inherits_ = InheritsEviction(options, opened_);
    ConfigureEngine();
  }
  SetOwn(PolicyOf(options, opened_));
}

void LivePolicy::ConfigureEngine() {
  if (inherits_) {
    engine_options_.eviction = group_evicts_keys_ ? Eviction::kS3Fifo : Eviction::kCacheEntries;
  }
  engine_.SetOptions(engine_options_);
}

void LivePolicy::SetOwn(const Policy& own) {
  const MutexLock lock(mu_);
  own_ = own;
  const auto [max_memory, evicts] = InForce(own_, group_);
  engine_.RelaxMemoryLimit(max_memory, evicts);
}

void LivePolicy::Tick() {
  std::string warning;
  {
    const MutexLock lock(mu_);
    warning = MemoryWarning();
    for (const std::string& more : {ModeWarning(), LimitsWarning()}) {
      if (!more.empty()) absl::StrAppend(&warning, warning.empty() ? "" : ". ", more);
    }
  }
  // Do not warn while there is no master, because the next master may resolve the mismatch at once.
  if (warning == logged_ || member_.view().master.empty()) return;
  logged_ = warning;
  if (!warning.empty()) LogMessage(logger_, LogSeverity::kWarning, warning);
}

void LivePolicy::Report(NodeStatus& status) const {
  const MutexLock lock(mu_);
  const bool is_overruled = own_.spared.value < group_.spared.value;
  status.memory.policy = NameOf(is_overruled ? Eviction::kNoEviction : engine_.eviction());
  status.memory.warning = MemoryWarning();
  status.failover_mode_warning = ModeWarning();
  status.limits_warning = LimitsWarning();
}

std::string LivePolicy::MemoryWarning() const {
  std::vector<std::string> lines;
  const auto [max_memory, evicts] = InForce(own_, group_);
  if (own_.max_memory.value < group_.max_memory.value) {
    lines.push_back(absl::StrCat(
        "max_memory is ", own_.max_memory.value, " in this node's options, but ", max_memory,
        max_memory == 0 ? " (no limit)" : "", " in its group, and that stays in force"));
  }
  if (!evicts) {
    lines.push_back(absl::StrCat(
        "this node's eviction policy takes keys that its group spares (",
        group_.spared.value == kSparesAll ? "noeviction or cache-entries" : "a volatile policy",
        "), so as master it would refuse writes at the limit"));
  }
  if (lines.empty()) return {};
  return absl::StrCat(absl::StrJoin(lines, "; "),
                      ". Give all members the same options. Except on CacheNodes, `vigil-cli "
                      "config set` changes the group's value, too");
}

std::string LivePolicy::ModeWarning() const {
  if (own_.mode == group_.mode) return {};
  return absl::StrCat(
      "this node asks for the ", own_.mode == Mode::kStrict ? "strict" : "available",
      " mode, which begins when all members ask for it (write-ack in vigil-server, else "
      "sentinel.failover_mode). Until then the group ",
      own_.mode == Mode::kStrict ? "refuses quorum writes" : "needs a majority for a failover");
}

std::string LivePolicy::LimitsWarning() const {
  const engine::WriteLimits& in_force = engine_.limits();
  const GroupLimits configured = ToLimits(opened_);
  const auto databases = static_cast<uint64_t>(in_force.databases);
  std::vector<std::string> lines;
  const auto compare = [&](const char* name, uint64_t own, uint64_t group) {
    if (own == group) return;
    lines.push_back(
        absl::StrCat(name, " is ", own, " in this node's options, but ", group, " in its group"));
  };
  compare("databases", configured.databases, databases);
  compare("max_key_bytes", configured.max_key_bytes, in_force.max_key_bytes);
  compare("max_value_bytes", configured.max_value_bytes, in_force.max_value_bytes);
  if (lines.empty()) return {};
  return absl::StrCat(absl::StrJoin(lines, "; "),
                      ". The group's value stays in force until all members ask for the same one",
                      configured.databases < databases
                          ? ". But databases is lowered only when a node starts alone in its "
                            "group, and the databases that would go have no keys"
                          : "");
}

}  // namespace vigil
