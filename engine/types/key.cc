// The rules (command implementations) that apply to a key of any type.
#include "engine/types/updates.h"

namespace vigil::engine {
namespace {

// Arguments: a Condition. Result: whether it holds.
void KeyCheck(Invocation& op) {
  op.out.Add(op.Require(Condition(op.in).HoldsFor(op.Peek(op.Locate()))));
}

// Arguments: a Condition. Result: whether the key was deleted.
void KeyDelete(Invocation& op) {
  const KeyRef key = op.Locate();
  const KeyState present = op.Peek(key);
  const bool deletes = op.Require(Condition(op.in).HoldsFor(present)) && present.exists;
  if (deletes) op.Delete(key);
  op.out.Add(deletes);
}

// Takes any number of keys. Result: the number of keys deleted.
void KeyDeleteMany(Invocation& op) {
  uint64_t deleted = 0;
  for (size_t i = 0; i < op.key_count(); ++i) {
    const KeyRef key = op.Locate(i);
    if (!op.Peek(key).exists) continue;
    op.Delete(key);
    ++deleted;
  }
  op.out.Add(deleted);
}

// Arguments: a Condition, ExpireIf, expiry. Result: whether the expiry was applied.
void KeyExpire(Invocation& op) {
  const KeyRef key = op.Locate();
  const KeyState present = op.Peek(key);
  const bool holds = op.Require(Condition(op.in).HoldsFor(present));
  const auto when = op.in.Read<ExpireIf>();
  op.out.Add(holds && ExpireKey(op, key, present, ReadExpiry(op), when));
}

// Keys: the old name, then the new name. Arguments: a Condition on the new name.
// Result: whether the condition holds.
void KeyRename(Invocation& op) {
  const KeyRef from = op.Locate(0);
  const KeyRef to = op.workspace().Locate({op.key(1).name, {op.key(0).database}});
  const KeyState source = op.Peek(from), target = op.Peek(to);
  if (!source.exists) return op.Fail(absl::NotFoundError("there is no such key"));
  const bool holds = op.Require(Condition(op.in).HoldsFor(target));
  op.out.Add(holds);
  if (!holds || from.key == to.key || !op.MayWrite()) return;
  op.CountWork(source.value.size());
  if (!op.draft().Rename(from, to)) return op.FailAsUnknownHead();
  if (source.type != ValueType::kString)
    op.draft().Report(to, source.type, source.expires_at,
                      {ElementChange::Kind::kReplaced, from.key});
}

void CopyString(Invocation& op, const KeyState& source, bool moves) {
  op.Set(op.Locate(1), source.value, source.expires_at);
  if (moves) op.Delete(op.Locate(0));
}

// Copies or moves a collection. Even a move copies all its pages, because they belong to a
// database.
void CopyCollection(Invocation& op, const KeyState& source, bool moves) {
  const Head head = Head::Decode(source.value);
  if (!head.known) return op.FailAsUnknownHead();
  op.Fail(op.workspace().CheckRecordSize(head.page_bytes));
  if (!op.ok()) return;
  op.Replace(source.type, op.key(1)).CopyFrom(*op.Open(source.type));
  if (moves) op.Replace(source.type, op.key(0));
}

// Keys: the source, then the destination. Arguments: whether to replace an existing destination,
// whether to delete the source. Result: whether the key was copied.
void KeyCopy(Invocation& op) {
  const bool replaces = op.in.Bool();
  const bool moves = op.in.Bool();
  if (op.key(0).name == op.key(1).name && op.key(0).database == op.key(1).database)
    return op.Fail(absl::InvalidArgumentError("source and destination objects are the same"));
  const KeyState source = op.Find(op.key(0));
  const bool copies = source.exists && (replaces || !op.Find(op.key(1)).exists);
  op.out.Add(copies);
  if (!copies) return;
  if (source.type == ValueType::kString) {
    CopyString(op, source, moves);
  } else {
    CopyCollection(op, source, moves);
  }
}

constexpr Rule kKeyRules[] = {
    {"key.check", "2(i)", Rule::kWrites, KeyCheck, OperationKind::kExists},
    {"key.delete", "2(i)", Rule::kWrites, KeyDelete, OperationKind::kDelete},
    {"key.delete_many", "", Rule::kWrites | Rule::kKeyless, KeyDeleteMany, OperationKind::kBatch},
    {"key.expire", "2(i)4(i)(i)", Rule::kWrites, KeyExpire, OperationKind::kExpire},
    // KeyExpire without arguments removes the expiry.
    {"key.persist", "", Rule::kWrites, KeyExpire, OperationKind::kPersist},
    {"key.rename", "2(i)", Rule::kWrites, KeyRename, OperationKind::kRename},
    {"key.copy", "bb", Rule::kWrites, KeyCopy},
};

}  // namespace

absl::Span<const Rule> KeyRules() { return kKeyRules; }

}  // namespace vigil::engine
