#include "engine/types/rule.h"

#include <array>
#include <cassert>
#include <vector>

#include "engine/base/coding.h"

namespace vigil::engine {
namespace {

class RuleTable {
 public:
  // The table is never destroyed, because reads may continue while the process exits.
  static const RuleTable& Get() {
    static const RuleTable* const table = new RuleTable;
    return *table;
  }

  const std::vector<Rule>& all() const { return all_; }
  const Rule* Find(internal::RuleId id) const { return slots_[SlotOf(id)].rule; }

 private:
  struct Slot {
    internal::RuleId id;
    const Rule* rule = nullptr;
  };

  [[gnu::noinline]] RuleTable() {
    for (const absl::Span<const Rule> rules :
         {StringRules(), KeyRules(), BatchRules(), BitmapRules(), HyperLogLogRules(), SortRules(),
          HashRules(), SetRules(), SortedSetRules(), SortedSetAlgebraRules(), GeoRules(),
          ListRules(), StreamRules(), ConsumerGroupRules(), QueueRules(), LockRules(),
          RateLimiterRules(), CacheRules()})
      all_.insert(all_.end(), rules.begin(), rules.end());
    assert(8 * all_.size() < slots_.size());
    for (const Rule& rule : all_) {
      const auto id = internal::RuleId::Of(rule.name);
      assert(Find(id) == nullptr && "two names have one hash: change one");
      slots_[SlotOf(id)] = {id, &rule};
    }
  }
  // Returns the slot that holds `id`, or else an empty slot. Uses linear probing.
  size_t SlotOf(internal::RuleId id) const {
    size_t i = id.number % slots_.size();
    while (slots_[i].id != id && slots_[i].rule != nullptr) i = (i + 1) % slots_.size();
    return i;
  }

  std::vector<Rule> all_;
  std::array<Slot, 2048> slots_;
};

}  // namespace

absl::Span<const Rule> AllRules() { return RuleTable::Get().all(); }

const Rule* FindRule(internal::RuleId id) { return RuleTable::Get().Find(id); }

[[gnu::cold]] absl::Status RuleCall::ErrorOf(const KeyName& key, const WriteLimits& limits) {
  return IsDatabase(key.database, limits.databases)
             ? limits.CheckKey(key.name)
             : NoSuchDatabase(key.database, limits.databases);
}

[[gnu::cold]] absl::Status RuleCall::UnknownRuleError() {
  return absl::InvalidArgumentError("this node does not know this operation");
}

[[gnu::noinline]] absl::Status RuleCall::DecodeMore(const WriteLimits& limits) {
  absl::Status valid;
  auto& all = several_.emplace(keys.begin(), keys.end());
  command.ForEachOfMoreKeys([&](const KeyName& key) {
    if (!IsValid(key, limits)) valid.Update(ErrorOf(key, limits));
    all.push_back(key);
  });
  keys = all;
  if (!valid.ok()) return valid;
  if (!rule->has(Rule::kBatch)) return limits.CheckValue(command.value.size());
  for (TupleReader commands(command.value); !commands.done();) {
    const auto each = commands.Read<internal::Command>();
    if (const Rule* const named = FindRule(each.rule);
        named != nullptr && (named->has(Rule::kBatch) || named->has(Rule::kDatabases)))
      return absl::InvalidArgumentError("a batch cannot have this operation");
    RuleCall nested(each);
    if (absl::Status s = nested.Decode(limits); !s.ok()) return s;
    all.insert(all.end(), nested.keys.begin(), nested.keys.end());
    keys = all;
    all_keys |= nested.all_keys;
  }
  return absl::OkStatus();
}

std::string RuleCall::Queue() const {
  std::string queue(rule->queue);
  if (rule->has(Rule::kQueueByArgument)) queue += TupleReader(command.arguments).String();
  return queue;
}

}  // namespace vigil::engine
