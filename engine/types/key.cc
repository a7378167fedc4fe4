// The rules for a key of any type.
#include "absl/strings/str_cat.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

void CopyString(Invocation& op, const KeyState& source, bool moves) {
  if (op.Mutate(op.key(1),
                {.value = source.value, .expires_at = source.expires_at}) &&
      moves)
    op.Mutate(op.key(0), {.kind = Mutation::Kind::kDelete});
}

// Pages belong to a database, so a move copies them, too.
void CopyCollection(Invocation& op, const KeyState& source, bool moves) {
  const uint64_t bytes = Head::Decode(source.value).page_bytes;
  if (bytes > op.limits().batch_bytes_max()) {
    return op.Fail(TooLargeError(absl::StrCat(
        "the collection has ", bytes, " bytes; one write may copy ",
        op.limits().batch_bytes_max(), ". Nothing was applied")));
  }
  op.Replace(source.type, op.key(1)).CopyFrom(*op.Open(source.type));
  if (moves) op.Replace(source.type, op.key(0));
}

// Keys: source, destination. Whether it replaces, whether it moves ─▶ whether it did
void KeyCopy(Invocation& op) {
  const bool replaces = op.in.Bool();
  const bool moves = op.in.Bool();
  if (op.key(0).name == op.key(1).name &&
      op.key(0).database == op.key(1).database)
    return op.Fail(absl::InvalidArgumentError(
        "source and destination objects are the same"));
  const KeyState source = op.Find(op.key(0));
  const bool copies = source.exists && (replaces || !op.Find(op.key(1)).exists);
  op.out.Add(copies);
  if (!copies) return;
  source.type == ValueType::kString ? CopyString(op, source, moves)
                                    : CopyCollection(op, source, moves);
}

constexpr Rule kKeyRules[] = {
    {"key.copy", Rule::kWrites, KeyCopy},
};

}  // namespace

absl::Span<const Rule> KeyRules() { return kKeyRules; }

}  // namespace vigil::engine
