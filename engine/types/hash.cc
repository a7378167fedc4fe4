// The rules of hashes; fields.h has the layout.
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/decimal.h"
#include "engine/base/reason.h"
#include "engine/types/fields.h"
#include "engine/types/members.h"
#include "engine/types/updates.h"

namespace vigil::engine {
namespace {

template <void (*rule)(Invocation&, Fields&)>
void OnHash(Invocation& op) {
  Collection* const hash = op.Open(ValueType::kHash);
  if (hash == nullptr) return;
  // Only its own rules change a queue (recipes/queue.cc).
  if (!hash->metadata().empty() && op.rule().has(Rule::kWrites)) [[unlikely]]
    return op.rule().name == kTimerRule ? RunQueueTimer(op) : op.Fail(WrongTypeError());
  Fields fields(op, *hash);
  rule(op, fields);
}

// --- Reads

// field ─▶ optional value
[[gnu::flatten]] void HashGet(Invocation& op, Fields& hash) {
  op.out.Add(hash.Find(op.in.String()));
}

// list of fields ─▶ list of optional values
void HashGetMany(Invocation& op, Fields& hash) {
  while (op.in.More()) op.out.Item(hash.Find(op.in.String()));
}

// field ─▶ optional size of its value
void HashValueSize(Invocation& op, Fields& hash) {
  const std::optional<std::string_view> value = hash.Find(op.in.String());
  op.out.Add(value.has_value(), value.value_or("").size());
}

// ─▶ number of fields
void HashSize(Invocation& op, Fields& hash) { op.out.Add(hash.size()); }

// Reads the *parts*: whether names are wanted, and whether values. The function that it
// returns adds those of a field to the result; false: that has expired.
auto FieldLister(Invocation& op, const Fields& hash) {
  const bool names = op.in.Bool();
  const bool values = op.in.Bool();
  return [&op, &hash, names, values](const Element& field) {
    if (hash.HasExpired(field.key)) return false;
    op.out.Item();
    if (names) op.out.Add(field.key);
    if (values) op.out.Add(field.value);
    return true;
  };
}

// parts ─▶ list
void HashAll(Invocation& op, Fields& hash) {
  const auto list = FieldLister(op, hash);
  hash.stored().Visit([&](const Element& field) {
    list(field);
    return !op.out.full();
  });
}

// parts, MemberScan ─▶ list, cursor
void HashScan(Invocation& op, Fields& hash) {
  const auto list = FieldLister(op, hash);
  MemberScan(op).Run(hash.stored(), list);
}

// parts, Sample ─▶ list
void HashSample(Invocation& op, Fields& hash) {
  const auto list = FieldLister(op, hash);
  Sample::Read(op.in).Draw(op, hash.stored().size(),
                           [&](uint64_t rank) { return list(hash.stored().At(rank)); });
}

// --- Writes

// optional (only if absent, keep the ttl, expiry), list of (field, value) ─▶ how many are new
[[gnu::flatten]] void HashSet(Invocation& op, Fields& hash) {
  const bool has_options = op.in.More();
  const bool only_if_absent = has_options && op.in.Bool();
  const bool keep_ttl = has_options && op.in.Bool();
  const WallTime expires_at = has_options ? ReadExpiryOfValue(op, keep_ttl) : WallTime{};
  uint64_t added = 0;
  for (TupleReader pairs = op.in; pairs.More() && op.ok();) {
    const std::string_view field = pairs.String();
    const std::string_view value = pairs.String();
    if (only_if_absent && hash.Find(field)) continue;
    added += hash.Put(field, value, keep_ttl ? hash.StateOf(field).expires_at : expires_at);
  }
  op.out.Add(added);
}

// list of fields ─▶ how many were there
void HashRemove(Invocation& op, Fields& hash) {
  uint64_t removed = 0;
  while (op.in.More()) removed += hash.Erase(op.in.String());
  op.out.Add(removed);
}

// list of fields ─▶ list of their optional values
void HashPop(Invocation& op, Fields& hash) {
  while (op.in.More()) {
    const std::string_view field = op.in.String();
    op.out.Item(hash.Find(field));
    hash.Erase(field);
  }
}

// field, integer ─▶ sum
void HashIncrement(Invocation& op, Fields& hash) {
  const std::string_view field = op.in.String();
  const KeyState present = hash.StateOf(field);
  const std::optional<int64_t> sum = AddInteger(op, present, op.in.Integer());
  if (!sum) return;
  hash.Put(field, std::to_string(*sum), present.expires_at);
  op.out.Add(*sum);
}

// field, number ─▶ sum; both as text, or both as doubles
template <bool as_text>
void HashIncrementDecimal(Invocation& op, Fields& hash) {
  const std::string_view field = op.in.String();
  const KeyState present = hash.StateOf(field);
  const std::optional<std::string> sum =
      AddDecimal(op, present, as_text ? ParseDecimal(op.in.String()) : ToDecimal(op.in.Real()));
  if (!sum) return;
  hash.Put(field, *sum, present.expires_at);
  if (as_text) {
    op.out.Add(*sum);
  } else {
    op.out.Add(ToDouble(*sum));
  }
}

// --- Expiry

// The numbers of vigil::FieldExpiry, which are Redis'.
enum class FieldExpiry { kNoSuchField = -2, kUnchanged = 0, kSet = 1, kDeleted = 2 };

FieldExpiry ExpireField(Invocation& op, Fields& hash, std::string_view field, WallTime at,
                        ExpireIf when) {
  const KeyState present = hash.StateOf(field);
  if (!present.exists) return FieldExpiry::kNoSuchField;
  const ExpiryChange change = DecideExpiry(op, present, at, when);
  if (change == ExpiryChange::kNotApplied) return FieldExpiry::kUnchanged;
  if (change == ExpiryChange::kDeletion) {
    hash.Erase(field);
    return FieldExpiry::kDeleted;
  }
  hash.SetExpiry(field, at);
  return FieldExpiry::kSet;
}

// ExpireIf, expiry, list of fields ─▶ list of FieldExpiry
void HashExpire(Invocation& op, Fields& hash) {
  const auto when = op.in.Read<ExpireIf>();
  const WallTime at = ReadExpiry(op);
  while (op.in.More()) op.out.Item(ExpireField(op, hash, op.in.String(), at, when));
}

// from now, list of fields ─▶ list of optional milliseconds; INT64_MAX: never
void HashExpiries(Invocation& op, Fields& hash) {
  const int64_t base = op.in.Bool() ? op.now().ms : 0;
  while (op.in.More()) {
    const KeyState field = hash.StateOf(op.in.String());
    const int64_t at = field.expires_at.ms;
    op.out.Item(field.exists);
    if (field.exists) op.out.Add(at == 0 ? INT64_MAX : at - base);
  }
}

void HashDeleteExpired(Invocation&, Fields& hash) { hash.DeleteSomeExpired(); }

constexpr Rule kHashRules[] = {
    {"hash.get", "s", Rule::kReads, OnHash<HashGet>},
    {"hash.get_many", "[s]", Rule::kReads, OnHash<HashGetMany>},
    {"hash.value_size", "s", Rule::kReads, OnHash<HashValueSize>},
    {"hash.size", "", Rule::kReads, OnHash<HashSize>},
    {"hash.all", "bb", Rule::kReads, OnHash<HashAll>},
    {"hash.scan", "bbisi", Rule::kReads, OnHash<HashScan>},
    {"hash.sample", "bbib", Rule::kReads, OnHash<HashSample>},
    {"hash.set", "(bb(i)(i))[ss]", Rule::kWrites, OnHash<HashSet>},
    {"hash.remove", "[s]", Rule::kWrites, OnHash<HashRemove>},
    {"hash.pop", "[s]", Rule::kPops, OnHash<HashPop>},
    {"hash.increment", "si", Rule::kWrites, OnHash<HashIncrement>},
    {"hash.increment_float", "sd", Rule::kWrites, OnHash<HashIncrementDecimal<false>>},
    {"hash.increment_decimal", "ss", Rule::kWrites, OnHash<HashIncrementDecimal<true>>},
    {"hash.expire", "4(i)(i)[s]", Rule::kWrites, OnHash<HashExpire>},
    {"hash.expiries", "b[s]", Rule::kReads, OnHash<HashExpiries>},
    {kTimerRule, "", Rule::kWrites | Rule::kDrains, OnHash<HashDeleteExpired>},
};

}  // namespace

absl::Span<const Rule> HashRules() { return kHashRules; }

}  // namespace vigil::engine
