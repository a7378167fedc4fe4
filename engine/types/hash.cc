// The rules of hashes; fields.h has the layout. Times are milliseconds, and INT64_MAX is
// never. A field is incremented and expired by Decide(), as a key is.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/types/fields.h"
#include "engine/types/members.h"

namespace vigil::engine {
namespace {

template <void (*rule)(Invocation&, Fields&)>
void OnHash(Invocation& op) {
  Collection* const hash = op.Open(ValueType::kHash);
  if (hash == nullptr) return;
  Fields fields(op, *hash);
  rule(op, fields);
}

WallTime FieldTime(Invocation& op, int64_t ms, bool from_now) {
  if (ms == INT64_MAX ||
      (from_now && __builtin_add_overflow(ms, op.now().ms, &ms)))
    return {};
  return {std::max<int64_t>(ms, 1)};
}

// --- Reads

// field ─▶ optional value
void HashGet(Invocation& op, Fields& hash) {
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
  Sample::Read(op.in).Draw(op, hash.stored().size(), [&](uint64_t rank) {
    return list(hash.stored().At(rank));
  });
}

// --- Writes

// list of (field, value), only if absent, keep the ttl, optional ttl ─▶ how many are new
void HashSet(Invocation& op, Fields& hash) {
  TupleReader pairs = op.in;
  while (op.in.More()) {
    op.in.String();
    op.in.String();
  }
  const bool only_if_absent = op.in.Bool();
  const bool keep_ttl = op.in.Bool();
  const int64_t ttl = op.in.More() ? op.in.Integer() : INT64_MAX;
  if (ttl <= 0 || (keep_ttl && ttl != INT64_MAX))
    return op.Fail(absl::InvalidArgumentError(
        "ttl must be positive, and cannot be combined with keep_ttl"));
  const WallTime expires_at = FieldTime(op, ttl, /*from_now=*/true);
  uint64_t added = 0;
  while (pairs.More()) {
    const std::string_view field = pairs.String();
    const std::string_view value = pairs.String();
    if (only_if_absent && hash.Find(field)) continue;
    added += hash.Put(field, value,
                      keep_ttl ? hash.StateOf(field).expires_at : expires_at);
  }
  op.out.Add(added);
}

// list of fields ─▶ how many were there
void HashRemove(Invocation& op, Fields& hash) {
  uint64_t removed = 0;
  while (op.in.More()) removed += hash.Erase(op.in.String());
  op.out.Add(removed);
}

MutationResult IncrementField(Invocation& op, Fields& hash,
                              const Mutation& increment) {
  Effect effect;
  MutationResult result;
  op.Fail(Decide(increment, hash.StateOf(increment.key), {}, op.limits(),
                 effect, result));
  if (effect.type) hash.Put(increment.key, effect.value, effect.expires_at);
  return result;
}

// field, integer ─▶ sum
void HashIncrement(Invocation& op, Fields& hash) {
  const Mutation increment{.kind = Mutation::Kind::kIncrement,
                           .key = op.in.String(),
                           .delta = op.in.Integer()};
  op.out.Add(IncrementField(op, hash, increment).integer);
}

// field, double ─▶ sum
void HashIncrementFloat(Invocation& op, Fields& hash) {
  const Mutation increment{.kind = Mutation::Kind::kIncrementFloat,
                           .key = op.in.String(),
                           .delta_float = op.in.Real()};
  op.out.Add(IncrementField(op, hash, increment).real);
}

// field, number as text ─▶ sum as text
void HashIncrementDecimal(Invocation& op, Fields& hash) {
  const Mutation increment{.kind = Mutation::Kind::kIncrementFloat,
                           .key = op.in.String(),
                           .value = op.in.String(),
                           .delta_float = NAN};
  IncrementField(op, hash, increment);
  op.out.Add(hash.Find(increment.key).value_or(""));
}

// --- Expiry

// The numbers of vigil::FieldExpiry, which are Redis'.
enum class FieldExpiry { kNoSuchField = -2, kUnchanged = 0, kSet, kDeleted };

FieldExpiry ExpireField(Invocation& op, Fields& hash, const Mutation& expire) {
  const KeyState present = hash.StateOf(expire.key);
  if (!present.exists) return FieldExpiry::kNoSuchField;
  Effect effect;
  MutationResult result;
  op.Fail(
      Decide(expire, present, op.expiry_cutoff(), op.limits(), effect, result));
  if (!result.applied) return FieldExpiry::kUnchanged;
  if (effect.type == RecordType::kDelete) {
    hash.Erase(expire.key);
    return FieldExpiry::kDeleted;
  }
  hash.SetExpiry(expire.key, expire.expires_at);
  return FieldExpiry::kSet;
}

// from now, time, ExpireIf, list of fields ─▶ list of FieldExpiry
void HashExpire(Invocation& op, Fields& hash) {
  const bool from_now = op.in.Bool();
  Mutation expire{
      .kind = Mutation::Kind::kExpire,
      .expires_at = FieldTime(op, op.in.Integer(), from_now),
      .expire_if = static_cast<Mutation::ExpireIf>(op.in.Integer())};
  while (op.in.More()) {
    expire.key = op.in.String();
    op.out.Item(ExpireField(op, hash, expire));
  }
}

// from now, list of fields ─▶ list of optional times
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
    {"hash.get", Rule::kReads, OnHash<HashGet>},
    {"hash.get_many", Rule::kReads, OnHash<HashGetMany>},
    {"hash.value_size", Rule::kReads, OnHash<HashValueSize>},
    {"hash.size", Rule::kReads, OnHash<HashSize>},
    {"hash.all", Rule::kReads, OnHash<HashAll>},
    {"hash.scan", Rule::kReads, OnHash<HashScan>},
    {"hash.sample", Rule::kReads, OnHash<HashSample>},
    {"hash.set", Rule::kWrites, OnHash<HashSet>},
    {"hash.remove", Rule::kWrites, OnHash<HashRemove>},
    {"hash.increment", Rule::kWrites, OnHash<HashIncrement>},
    {"hash.increment_float", Rule::kWrites, OnHash<HashIncrementFloat>},
    {"hash.increment_decimal", Rule::kWrites, OnHash<HashIncrementDecimal>},
    {"hash.expire", Rule::kWrites, OnHash<HashExpire>},
    {"hash.expiries", Rule::kReads, OnHash<HashExpiries>},
    {kTimerRule, Rule::kWrites, OnHash<HashDeleteExpired>},
};

}  // namespace

absl::Span<const Rule> HashRules() { return kHashRules; }

}  // namespace vigil::engine
