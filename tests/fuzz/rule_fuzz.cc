// Any arguments for any rule, on filled keys of every type. A rule that fails, or only
// reads, changes nothing. After any other, the trees are well formed and as reported.
//
// The input is a tuple: the first key, and then the value of a Mutation::kRule.
#include <map>

#include "engine/types/invocation.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/support/collections/call_maker.h"
#include "tests/support/collections/log_mirror.h"

namespace vigil::fuzz::rule_fuzz {
namespace {

using engine::LogMirror;

constexpr engine::MutationLimits kLimits{
    .key_bytes_max = 100,
    .value_bytes_max = 16 << 10,
    .patch_above_bytes = 16,
    .page_bytes_max = engine::kTinyPageBytes,
    .databases = 2};
constexpr uint64_t kFillingCalls = 300;

// The write of record `index`. Each record takes 2 ms, so some fields have expired.
class OneWrite final : private engine::RuleStore {
 public:
  OneWrite(const LogMirror& data, uint64_t index)
      : cells_(data.cells()), index_(index), id_(index << 32) {}

  // Returns its effects.
  std::string Run(const engine::Mutation& mutation) {
    const auto call = engine::RuleCall::Of(mutation, kLimits);
    if (!call.ok()) return {};
    engine::MutationResult result;
    const absl::Status status = engine::Invocation::Run(
        *call, {*this, batch_, kLimits, index_, kLimits.batch_bytes_max()},
        result);
    Require(status.ok() || absl::IsInvalidArgument(status) ||
                absl::IsOutOfRange(status) || absl::IsNotFound(status) ||
                absl::IsAlreadyExists(status),
            "an error speaks of the call, not of the node");
    Require(batch_.empty() || (status.ok() && result.applied),
            "only a write that was applied changes anything");
    return batch_.Encode();
  }

 private:
  WallTime now() override {
    return {1'000'000 + 2 * static_cast<int64_t>(index_)};
  }
  uint8_t Physical(int database) const override {
    return static_cast<uint8_t>(database);
  }
  engine::KeyState Find(uint8_t database, std::string_view key) override {
    if (const auto* const change = batch_.Find(database, key))
      return change->StateAt(now());
    const auto found = cells_.find(engine::PlainKey(database, key));
    if (found == cells_.end()) return {};
    const engine::RawCell& cell = found->second;
    return {true, cell.value, cell.version, cell.expires_at, cell.type};
  }
  uint64_t NewCollectionId(uint8_t, std::string_view) override { return ++id_; }

  const engine::RawCells& cells_;
  const uint64_t index_;
  uint64_t id_;
  engine::MutationBatch batch_;
};

void Commit(std::string_view effects, uint64_t index, LogMirror& data) {
  data.Apply(
      {.type = engine::RecordType::kBatch, .index = index, .value = effects});
}

// Only calls that add, each to a key of its own type.
LogMirror Filled() {
  const std::map<std::string_view, char> fills = {
      {"hash.set", 'h'},       {"list.push", 'l'},  {"set.add", 's'},
      {"zset.add", 'z'},       {"geo.add", 'p'},    {"stream.add", 'x'},
      {"group.create", 'x'},   {"group.read", 'x'}, {"bitmap.set", 'b'},
      {"hyperloglog.add", 'y'}};
  Random random(1);
  engine::CallMaker maker(random, 0, 0);
  LogMirror data;
  std::map<std::string, int> made;
  for (uint64_t index = 1; index <= kFillingCalls; ++index) {
    engine::MadeCall call;
    do {
      call = maker.NextRule();
    } while (!fills.contains(call.rule()) ||
             fills.at(call.rule()) != call.key[0]);
    // One key of each type stays small.
    int& calls = made[call.key + std::string(call.rule())];
    if (calls == (call.key[1] == '0' ? 5 : 1)) continue;
    const std::string effects = OneWrite(data, index).Run(call.mutation());
    calls += !effects.empty();
    Commit(effects, index, data);
  }
  return data;
}

}  // namespace

void TryOne(std::string_view bytes) {
  static const LogMirror filled = Filled();
  engine::TupleReader in(bytes);
  const std::string effects =
      OneWrite(filled, kFillingCalls + 1)
          .Run({.key = in.String(), .value = in.rest()});
  if (effects.empty()) return;
  LogMirror data = filled;
  Commit(effects, kFillingCalls + 1, data);
  const std::string defect = data.Read().defect;
  Require(defect.empty(), defect.c_str());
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
  std::vector<std::string> seeds;
  for (const engine::Rule& rule : engine::AllRules()) {
    std::string& seed = seeds.emplace_back();
    engine::TupleWriter out(seed);
    if (const auto call = calls.find(rule.name); call != calls.end()) {
      out.Add(call->second.key);
      seed += call->second.value;
    } else {
      const auto relative =
          calls.lower_bound(rule.name.substr(0, rule.name.find('.')));
      out.Add(relative->second.key, rule.name, false, 1, 1, 1, 1);
    }
  }
  return seeds;
}

const bool kAdded = Add({"rule", TryOne, Seeds});

}  // namespace vigil::fuzz::rule_fuzz
