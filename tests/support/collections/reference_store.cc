#include "tests/support/collections/reference_store.h"

#include <vector>

#include "engine/types/rule.h"

namespace vigil::engine {
namespace {

// One call on one key. The arguments are those that CallMaker makes.
struct ReferenceCall {
  // --- Hashes

  PlainElement* Live(std::string_view name) {
    PlainElement* const found = value.Find(name);
    return found == nullptr || IsOver(found->expires_at, now) ? nullptr : found;
  }
  void HashSet() {
    const bool has_options = in.More();
    const bool only_if_absent = has_options && in.Bool();
    const bool keep_ttl = has_options && in.Bool();
    const WallTime expires_at{has_options && in.More() ? now.ms + in.Integer() : 0};
    known = !has_options || !in.More();  // a point in time
    std::vector<PlainElement> fields;
    while (known && in.More()) fields.push_back({Text(), Text()});
    if (!fields.empty() && CountLive() == 0) value.expires_at = {};
    int added = 0;
    for (PlainElement& field : fields) {
      const PlainElement* const old = Live(field.name);
      added += old == nullptr;
      field.expires_at = keep_ttl && old != nullptr ? old->expires_at : expires_at;
      if (old == nullptr || !only_if_absent) value.Put(field);
    }
    out.Add(added);
  }
  void HashExpire() {
    known = in.Read<ExpireIf>() == ExpireIf::kAlways && in.More();
    const WallTime at{now.ms + in.Integer()};
    known &= !in.More();
    while (known && in.More()) {
      PlainElement* const field = Live(in.String());
      if (field != nullptr) field->expires_at = at;
      out.Item(field != nullptr ? 1 : -2);
    }
  }
  void HashGet() {
    if (const PlainElement* const field = Live(in.String())) out.Item(field->value);
  }
  int64_t CountLive() const {
    return std::ranges::count_if(all, [&](auto& each) { return !IsOver(each.expires_at, now); });
  }
  void HashSize() { out.Add(CountLive()); }
  // Also of sets and sorted sets.
  void Remove() {
    int removed = 0;
    while (in.More()) {
      const std::string_view name = in.String();
      removed += Live(name) != nullptr && value.Erase(name);
    }
    out.Add(removed);
  }

  // --- Lists

  void ListPush() {
    const bool back = in.Bool();
    const bool refused = in.Bool() && all.empty();
    while (!refused && in.More()) all.insert(back ? all.end() : all.begin(), {.value = Text()});
    out.Add(all.size());
  }
  void ListPop() {
    if (all.empty()) return;
    for (const PlainElement& each : TakeFromAnEnd()) out.Item(each.value);
    out.Add(false, key, all.size());
  }
  void ListInsert() {
    const bool after = in.Bool();
    const auto pivot = std::ranges::find(all, Text(), &PlainElement::value);
    if (pivot == all.end()) return;
    all.insert(pivot + after, {.value = Text()});
    out.Item(all.size());
  }
  void ListRemove() {
    const std::string unwanted = Text();
    const bool back = in.Bool();
    int64_t count = in.Integer();
    if (back) std::ranges::reverse(all);
    out.Add(std::erase_if(all, [&](auto& each) { return each.value == unwanted && count-- > 0; }));
    if (back) std::ranges::reverse(all);
  }
  void ListTrim() {
    const size_t before = all.size();
    all = Range();
    out.Add(before - all.size());
  }
  void ListRange() {
    for (const PlainElement& each : Range()) out.Item(each.value);
  }

  // --- Sets

  void SetAdd() {
    int added = 0;
    while (in.More()) added += value.Put({Text()});
    out.Add(added);
  }
  void SetPop() {
    for (uint64_t count = in.Unsigned(); count > 0 && !all.empty(); --count) {
      const std::string_view member = drawn.More() ? drawn.String() : "";
      out.Item(value.Erase(member) ? member : "(a member)");
    }
  }
  void SetContains() { out.Add(value.Find(in.String()) != nullptr); }

  // --- Sorted sets

  void SortedSetAdd() {
    enum { kIfAbsent = 1, kIfPresent = 2, kGreater = 1, kLess = 2 };
    const int64_t when = in.Integer();
    const int64_t only_if = in.Integer();
    const bool increment = in.Bool();
    int added = 0;
    int updated = 0;
    std::optional<double> last;
    while (in.More()) {
      last.reset();
      PlainElement entry{.name = Text(), .score = in.Real()};
      const PlainElement* const old = value.Find(entry.name);
      if (when == (old != nullptr ? kIfAbsent : kIfPresent)) continue;
      if (old != nullptr) {
        if (increment) entry.score += old->score;
        if (only_if == kGreater && entry.score <= old->score) continue;
        if (only_if == kLess && entry.score >= old->score) continue;
        updated += entry.score != old->score;
      }
      added += value.Put(entry);
      last = entry.score;
    }
    out.Add(added, updated, last);
  }
  void SortedSetPop() {
    if (all.empty()) return;
    for (const PlainElement& each : TakeFromAnEnd()) out.Item(each.name, each.score);
    out.Add(false, key);
  }
  void SortedSetScore() {
    if (const PlainElement* const entry = value.Find(in.String())) out.Item(entry->score);
  }
  void SortedSetRank() {
    if (const PlainElement* const entry = value.Find(in.String()))
      out.Item(in.Bool() ? &all.back() - entry : entry - all.data());
  }

  // --- Streams

  void StreamAdd() {
    // Only with the id "1-*", and without a retention.
    known = in.Bool() && in.More() && EntryId::Read(in).ms == 1 && in.Bool() && !in.More();
    const EntryId id = std::max(value.last_id.Next(), EntryId{1, 0});
    known = known && id.ms == 1;
    value.last_id = id;
    value.Put({std::string(id.Text().view()), ReadEntryFields(in)});
    out.Add(id.ms, id.sequence);
  }
  void StreamRemove() {
    int removed = 0;
    while (in.More()) removed += value.Erase(std::string(EntryId::Read(in).Text().view()));
    out.Add(removed);
  }
  void StreamRange() {
    known = EntryId::Read(in) == EntryId{} && EntryId::Read(in) == EntryId::Max();
    const size_t count = std::min<size_t>(in.Unsigned(), all.size());
    const bool reverse = in.Bool();
    for (size_t i = 0; i < count; ++i) {
      const PlainElement& entry = all[reverse ? all.size() - 1 - i : i];
      out.Item(std::stoull(entry.name), std::stoull(entry.name.substr(entry.name.find('-') + 1)));
      result += entry.value;
    }
  }

  // --- Arguments

  std::string Text() { return std::string(in.String()); }
  std::vector<PlainElement> Range() {
    const auto rank = [&](int64_t index) { return index < 0 ? index + std::ssize(all) : index; };
    const int64_t begin = std::max<int64_t>(rank(in.Integer()), 0);
    const int64_t end = std::min<int64_t>(rank(in.Integer()) + 1, std::ssize(all));
    if (begin >= end) return {};
    return {all.begin() + begin, all.begin() + end};
  }
  std::vector<PlainElement> TakeFromAnEnd() {
    const bool back = in.Bool();
    std::vector<PlainElement> taken;
    for (uint64_t count = in.Unsigned(); count > 0 && !all.empty(); --count) {
      taken.push_back(back ? all.back() : all.front());
      all.erase(back ? all.end() - 1 : all.begin());
    }
    return taken;
  }

  std::string_view key;
  PlainValue& value;
  TupleReader in;
  TupleReader drawn;
  WallTime now;
  std::vector<PlainElement>& all = value.elements;
  std::string result = {};
  TupleWriter<std::string> out{result};
  bool known = true;
};

struct ReferenceRule {
  std::string_view name;
  ValueType type;
  void (ReferenceCall::*run)();
};

constexpr ReferenceRule kReferenceRules[] = {
    {"hash.set", ValueType::kHash, &ReferenceCall::HashSet},
    {"hash.expire", ValueType::kHash, &ReferenceCall::HashExpire},
    {"hash.get", ValueType::kHash, &ReferenceCall::HashGet},
    {"hash.size", ValueType::kHash, &ReferenceCall::HashSize},
    {"hash.remove", ValueType::kHash, &ReferenceCall::Remove},
    {"list.push", ValueType::kList, &ReferenceCall::ListPush},
    {"list.pop", ValueType::kList, &ReferenceCall::ListPop},
    {"list.insert", ValueType::kList, &ReferenceCall::ListInsert},
    {"list.remove", ValueType::kList, &ReferenceCall::ListRemove},
    {"list.trim", ValueType::kList, &ReferenceCall::ListTrim},
    {"list.range", ValueType::kList, &ReferenceCall::ListRange},
    {"set.add", ValueType::kSet, &ReferenceCall::SetAdd},
    {"set.pop", ValueType::kSet, &ReferenceCall::SetPop},
    {"set.contains", ValueType::kSet, &ReferenceCall::SetContains},
    {"set.remove", ValueType::kSet, &ReferenceCall::Remove},
    {"zset.add", ValueType::kSortedSet, &ReferenceCall::SortedSetAdd},
    {"zset.pop", ValueType::kSortedSet, &ReferenceCall::SortedSetPop},
    {"zset.score", ValueType::kSortedSet, &ReferenceCall::SortedSetScore},
    {"zset.rank", ValueType::kSortedSet, &ReferenceCall::SortedSetRank},
    {"zset.remove", ValueType::kSortedSet, &ReferenceCall::Remove},
    {"stream.add", ValueType::kStream, &ReferenceCall::StreamAdd},
    {"stream.remove", ValueType::kStream, &ReferenceCall::StreamRemove},
    {"stream.range", ValueType::kStream, &ReferenceCall::StreamRange},
};

}  // namespace

ReferenceStore::ReferenceStore(PlainValues values, WallTime now) : values_(std::move(values)) {
  std::erase_if(values_, [&](auto& each) { return IsOver(each.second.expires_at, now); });
}

bool ReferenceStore::Predicts(const MadeCall& call) {
  return !call.uses_clock && call.rule() != "set.pop" && ReferenceStore().Do(call);
}

std::optional<ReferenceStore::Answer> ReferenceStore::Do(const MadeCall& call, WallTime now,
                                                         std::string_view drawn) {
  const std::vector<KeyName> keys = call.keys();
  const auto forget = [&] {
    for (const KeyName& key : keys) unknown_.emplace(key.database, key.name);
    return std::nullopt;
  };
  for (const KeyName& key : keys) {
    if (unknown_.contains(PlainKey(key.database, key.name))) return forget();
  }
  if (call.rule().empty()) return DoToKey(call, now);
  const auto rule = std::ranges::find(kReferenceRules, call.rule(), &ReferenceRule::name);
  if (rule == std::end(kReferenceRules) || keys.size() > 1) return forget();

  const auto [place, is_new] =
      values_.try_emplace({call.database, call.key}, PlainValue{rule->type});
  if (place->second.type != rule->type) return Answer(WrongTypeError());
  ReferenceCall run{call.key, place->second, TupleReader(call.arguments()), TupleReader(drawn),
                    now};
  (run.*rule->run)();
  if (run.all.empty() && (is_new || rule->type != ValueType::kStream)) values_.erase(place);
  if (!run.known) return forget();
  return Answer(run.result);
}

ReferenceStore::Answer ReferenceStore::DoToKey(const MadeCall& call, WallTime now) {
  using Kind = Mutation::Kind;
  const PlainKey key(call.database, call.key);
  const auto old = values_.extract(key);
  if (call.kind == Kind::kRename) {
    if (!old) return absl::NotFoundError("no such key");
    values_[{call.database, call.value}] = old.mapped();
  } else if (!IsOver(call.expires_at, now)) {
    if (call.kind == Kind::kSet) values_[key] = {};
    if (call.kind == Kind::kExpire && old) values_[key] = old.mapped();
    if (values_.contains(key)) values_[key].expires_at = call.expires_at;
  }
  return std::string();
}

void ReferenceStore::Flush(uint8_t database) {
  std::erase_if(values_, [&](auto& each) { return each.first.first == database; });
  std::erase_if(unknown_, [&](auto& key) { return key.first == database; });
}

void ReferenceStore::SwapFirstTwoDatabases() {
  for (auto& [key, value] : std::exchange(values_, {}))
    values_.emplace(PlainKey(key.first ^ 1, key.second), std::move(value));
  for (const PlainKey& key : std::exchange(unknown_, {}))
    unknown_.emplace(key.first ^ 1, key.second);
}

std::string ReferenceStore::Compare(PlainValues actual, WallTime now) const {
  PlainValues expected = values_;
  for (PlainValues* const values : {&actual, &expected}) {
    std::erase_if(*values, [&](const auto& each) {
      return unknown_.contains(each.first) || IsOver(each.second.expires_at, now);
    });
  }
  return Mismatch(actual, expected);
}

}  // namespace vigil::engine
