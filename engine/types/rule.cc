#include "engine/types/rule.h"

#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"
#include "engine/record/tuple.h"

namespace vigil::engine {
namespace {

struct RuleTable {
  RuleTable() {
    Add(KeyRules());
    Add(StringRules());
    Add(BitmapRules());
    Add(HyperLogLogRules());
    Add(SortRules());
    Add(HashRules());
    Add(SetRules());
    Add(SortedSetRules());
    Add(SortedSetAlgebraRules());
    Add(GeoRules());
    Add(ListRules());
    Add(StreamRules());
    Add(ConsumerGroupRules());
  }
  void Add(absl::Span<const Rule> rules) {
    all.insert(all.end(), rules.begin(), rules.end());
    for (const Rule& rule : rules) by_name[rule.name] = &rule;
  }

  // Never destroyed: reads go on while the process exits.
  static const RuleTable& Get() {
    static const RuleTable* const table = new RuleTable;
    return *table;
  }

  std::vector<Rule> all;
  absl::flat_hash_map<std::string_view, const Rule*> by_name;
};

}  // namespace

absl::Span<const Rule> AllRules() { return RuleTable::Get().all; }

absl::StatusOr<RuleCall> RuleCall::Of(const Mutation& mutation,
                                      const MutationLimits& limits) {
  TupleReader in(mutation.value);
  const auto& rules = RuleTable::Get().by_name;
  const auto found = rules.find(in.String());
  if (found == rules.end())
    return absl::InvalidArgumentError("this node does not know this operation");
  RuleCall call;
  call.rule = found->second;
  call.keys.push_back({mutation.key, mutation.database});
  while (in.More()) {
    const std::string_view key = in.String();
    const int64_t database = in.Integer();
    if (!IsDatabase(database, limits.databases))
      return absl::InvalidArgumentError(absl::StrCat(
          "database is ", database, "; allowed: 0 to ", limits.databases - 1));
    call.keys.push_back({key, static_cast<int>(database)});
  }
  call.arguments = in.rest();
  if (!call.rule->has(Rule::kWrites)) return call;
  for (const KeyName& key : call.keys) {
    if (absl::Status s = Validate({.key = key.name}, limits); !s.ok()) return s;
  }
  return call;
}

std::string RuleCall::Queue() const {
  std::string queue(rule->queue);
  if (rule->has(Rule::kQueueByArgument))
    queue += TupleReader(arguments).String();
  return queue;
}

}  // namespace vigil::engine
