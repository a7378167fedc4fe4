// Any arguments for any rule, on filled keys of every type. A rule that fails, or only reads,
// changes nothing. After any other, the trees are well formed and as reported.
//
// The input is a tuple: the first key, and then the value of a Mutation::kRule. The arguments are
// the value of the command, too. If the first key begins with the name of the cache, it is of
// kCacheDatabase, and the value is what follows the first argument.
#include <map>

#include "tests/engine/cache/cache_writes.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/support/collections/call_maker.h"
#include "tests/support/collections/log_mirror.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/workbench.h"

namespace vigil::fuzz::rule_fuzz {
namespace {

using engine::LogMirror;

constexpr engine::WriteLimits kLimits{.max_key_bytes = 100,
                                      .max_value_bytes = 16 << 10,
                                      .patch_above_bytes = 16,
                                      .page_bytes_max = engine::kTinyPageBytes,
                                      .databases = 2};
constexpr uint64_t kFillingCalls = 300;

// Keys, and their mirror. Each write takes 2 ms, so some fields have expired.
class Data {
 public:
  // Returns its effects, and applies them if it `commits`.
  std::string Run(const engine::Mutation& mutation, bool commits) {
    internal::Request request = engine::RequestOf(mutation);
    internal::Command& command = request.command();
    command.value = command.arguments;
    if (mutation.database == engine::kCacheDatabase) {
      engine::TupleReader arguments(command.arguments);
      arguments.Integer();
      command.value = arguments.rest();
    }
    command.seed = 1;
    std::string effects;
    bench_.With([&](engine::Workspace& workspace) {
      internal::Outcome outcome;
      const absl::Status status = bench_.Execute(command, workspace, outcome);
      Require(status.ok() || absl::IsInvalidArgument(status) || absl::IsOutOfRange(status) ||
                  absl::IsNotFound(status) || absl::IsAlreadyExists(status) ||
                  absl::IsAborted(status) || absl::IsUnimplemented(status),
              "an error speaks of the call, not of the node");
      if (!workspace.status().ok()) return false;  // nothing is committed
      engine::Draft& draft = workspace.draft();
      draft.Encode();
      effects = draft.record();
      Require(effects.empty() ||
                  (status.ok() && engine::FindRule(command.rule)->has(engine::Rule::kWrites)),
              "only a write that succeeds changes anything");
      if (commits) Commit(effects, mirror);
      return commits;
    });
    if (commits) clock_.Advance(absl::Milliseconds(2));
    return effects;
  }
  void Commit(std::string_view effects, LogMirror& to) const {
    to.Apply(
        {.type = engine::RecordType::kBatch, .index = bench_.last_index() + 1, .value = effects});
  }

  LogMirror mirror;

 private:
  ManualClock clock_;
  engine::Workbench bench_{kLimits, clock_};
};

// An input as a write.
engine::Mutation MutationOf(std::string_view bytes) {
  engine::TupleReader in(bytes);
  const std::string_view key = in.String();
  const bool is_of_cache = key.starts_with(engine::kCacheName);
  return {.kind = engine::Mutation::Kind::kRule,
          .database = static_cast<uint8_t>(is_of_cache ? engine::kCacheDatabase : 0),
          .key = key,
          .value = in.rest()};
}

// Each of these changes something, one after the other.
std::vector<std::string> CacheInputs() {
  using engine::EntryKey, engine::TupleOf;
  const auto keys = [](const auto&... names) {
    return std::vector<std::pair<std::string, int>>{{names, engine::kCacheDatabase}...};
  };
  const std::string claim = engine::ClaimKey("a");
  const std::string entry =
      engine::CacheEntry{.load_index = 1000, .tags = {1}, .value = "v"}.Encode();
  return {TupleOf(EntryKey("a"), "cache.invalidate", keys(engine::TagKey("t"), engine::ClearKey())),
          TupleOf(EntryKey("b"), "cache.set", keys(), 0) + entry,
          TupleOf(EntryKey("a"), "cache.fill", keys(claim), 0) + entry,
          TupleOf(EntryKey("c"), "cache.update", keys(engine::ClearKey()), 0, 5000) + "1",
          TupleOf(claim, "cache.claim", keys(EntryKey("a")), 1, 1000, 5000)};
}

// Only calls that add, each to a key of its own type.
Data* Filled() {
  const std::map<std::string_view, char> fills = {
      {"hash.set", 'h'},    {"list.push", 'l'},       {"set.add", 's'},      {"zset.add", 'z'},
      {"geo.add", 'p'},     {"stream.add", 'x'},      {"group.create", 'x'}, {"group.read", 'x'},
      {"bitmap.set", 'b'},  {"hyperloglog.add", 'y'}, {"queue.push", 'Q'},   {"queue.pop", 'Q'},
      {"lock.acquire", 'L'}};
  Random random(1);
  engine::CallMaker maker(random, 0, 0);
  Data* const data = new Data;
  std::map<std::string, int> made;
  for (uint64_t index = 1; index <= kFillingCalls; ++index) {
    engine::MadeCall call;
    do {
      call = maker.NextRule();
    } while (!fills.contains(call.rule()) || fills.at(call.rule()) != call.key[0]);
    // One key of each type stays small.
    int& calls = made[call.key + std::string(call.rule())];
    if (calls == (call.key[1] == '0' ? 5 : 1)) continue;
    calls += !data->Run(call.mutation(), /*commits=*/true).empty();
  }
  for (const std::string& input : CacheInputs()) {
    Require(!data->Run(MutationOf(input), /*commits=*/true).empty(),
            "the inputs reach the rules of caches");
  }
  return data;
}

}  // namespace

void TryOne(std::string_view bytes) {
  static Data* const filled = Filled();
  const engine::Mutation mutation = MutationOf(bytes);
  const std::string effects = filled->Run(mutation, /*commits=*/false);
  if (effects.empty()) return;
  LogMirror data = filled->mirror;
  filled->Commit(effects, data);
  const engine::Forest forest = data.Read();
  Require(forest.defect.empty(), forest.defect.c_str());
  static const engine::PlainValues* const before = new auto(filled->mirror.Read().values);
  Require(mutation.database != engine::kCacheDatabase || forest.values == *before,
          "a call on a cache changes no key of the application");
}

// The shortest call of each rule that CallMaker has. Other rules get a key of their family.
std::vector<std::string> Seeds() {
  Random random(1);
  engine::CallMaker maker(random, 0, 0);
  std::map<std::string, engine::MadeCall, std::less<>> calls;
  for (int i = 0; i < 2000; ++i) {
    const engine::MadeCall call = maker.NextRule();
    engine::MadeCall& known = calls.emplace(call.rule(), call).first->second;
    if (call.value.size() < known.value.size()) known = call;
  }
  std::vector<std::string> seeds = CacheInputs();
  for (const engine::Rule& rule : engine::AllRules()) {
    std::string& seed = seeds.emplace_back();
    engine::TupleWriter out(seed);
    if (const auto call = calls.find(rule.name); call != calls.end()) {
      out.Add(call->second.key);
      seed += call->second.value;
    } else {
      const auto relative = calls.lower_bound(rule.name.substr(0, rule.name.find('.')));
      out.Add(relative->second.key, rule.name, false, 1, 1, 1, 1);
    }
  }
  return seeds;
}

const bool kAdded = Add({"rule", TryOne, Seeds});

}  // namespace vigil::fuzz::rule_fuzz
