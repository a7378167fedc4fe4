// The rules (command implementations) of hashes. fields.h describes how a hash is stored.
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
  // A hash with metadata is a job queue, which only the rules in recipes/queue.cc may change.
  if (!hash->metadata().empty() && op.rule().has(Rule::kWrites)) [[unlikely]]
    return op.rule().name == kTimerRule ? RunQueueTimer(op) : op.Fail(WrongTypeError());
  Fields fields(op, *hash);
  rule(op, fields);
}

// --- Reads

// Arguments: field. Result: optional value.
[[gnu::flatten]] void HashGet(Invocation& op, Fields& hash) {
  op.out.Add(hash.Find(op.in.String()));
}

// Arguments: list of fields. Result: list of optional values.
void HashGetMany(Invocation& op, Fields& hash) {
  while (op.in.More()) op.out.Item(hash.Find(op.in.String()));
}

// Arguments: field. Result: the size of its value, if it exists.
void HashValueSize(Invocation& op, Fields& hash) {
  const std::optional<std::string_view> value = hash.Find(op.in.String());
  op.out.Add(value.has_value(), value.value_or("").size());
}

// Result: the number of fields.
void HashSize(Invocation& op, Fields& hash) { op.out.Add(hash.size()); }

// Reads two arguments: whether to return names, and whether to return values. Returns a function
// that adds those parts of a field to the result, or returns false if the field has expired.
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

// Arguments: those of FieldLister. Result: list of all fields.
void HashAll(Invocation& op, Fields& hash) {
  const auto list = FieldLister(op, hash);
  hash.stored().Visit([&](const Element& field) {
    list(field);
    return !op.out.full();
  });
}

// Arguments: those of FieldLister and of MemberScan. Result: list of fields, next cursor.
void HashScan(Invocation& op, Fields& hash) {
  const auto list = FieldLister(op, hash);
  MemberScan(op).Run(hash.stored(), list);
}

// Arguments: those of FieldLister, a Sample. Result: list of random fields.
void HashSample(Invocation& op, Fields& hash) {
  const auto list = FieldLister(op, hash);
  Sample::Read(op.in).Draw(op, hash.stored().size(),
                           [&](uint64_t rank) { return list(hash.stored().At(rank)); });
}

// --- Writes

// Arguments: optional (only_if_absent, keep_ttl, expiry), list of (field, value).
// Result: the number of new fields.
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

// Arguments: list of fields. Result: the number of fields removed.
void HashRemove(Invocation& op, Fields& hash) {
  uint64_t removed = 0;
  while (op.in.More()) removed += hash.Erase(op.in.String());
  op.out.Add(removed);
}

// Removes fields. Arguments: list of fields. Result: list of their optional values.
void HashPop(Invocation& op, Fields& hash) {
  while (op.in.More()) {
    const std::string_view field = op.in.String();
    op.out.Item(hash.Find(field));
    hash.Erase(field);
  }
}

// Arguments: field, integer to add. Result: the new value.
void HashIncrement(Invocation& op, Fields& hash) {
  const std::string_view field = op.in.String();
  const KeyState present = hash.StateOf(field);
  const std::optional<int64_t> sum = AddInteger(op, present, op.in.Integer());
  if (!sum) return;
  hash.Put(field, std::to_string(*sum), present.expires_at);
  op.out.Add(*sum);
}

// Arguments: field, number to add. Result: the new value. Both numbers are text if `as_text`, and
// doubles otherwise.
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

// Mirrors vigil::FieldExpiry. The numbers are those that Redis' HEXPIRE returns.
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

// Arguments: ExpireIf, expiry, list of fields. Result: list of FieldExpiry.
void HashExpire(Invocation& op, Fields& hash) {
  const auto when = op.in.Read<ExpireIf>();
  const WallTime at = ReadExpiry(op);
  while (op.in.More()) op.out.Item(ExpireField(op, hash, op.in.String(), at, when));
}

// Arguments: whether times are relative to now, list of fields.
// Result: list of optional expiry times in milliseconds, where INT64_MAX means never.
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
