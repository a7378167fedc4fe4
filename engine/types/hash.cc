// The rules of hashes. Tree 0 maps fields to values.
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// list of (field, value) ─▶ how many are new
void HashSet(Invocation& op) {
  Collection* const hash = op.Open(ValueType::kHash);
  if (hash == nullptr) return;
  uint64_t added = 0;
  while (op.in.More()) {
    const std::string_view field = op.in.String();
    const std::string_view value = op.in.String();
    added += hash->tree(0, TreeOrder::kHash).Put(field, value);
    hash->Report({.name = field, .value = value});
  }
  op.out.Add(added);
}

// field ─▶ optional value
void HashGet(Invocation& op) {
  Collection* const hash = op.Open(ValueType::kHash);
  if (hash == nullptr) return;
  op.out.Add(hash->tree(0, TreeOrder::kHash).Find(op.in.String()));
}

constexpr Rule kHashRules[] = {
    {"hash.set", Rule::kWrites, HashSet},
    {"hash.get", Rule::kReads, HashGet},
};

}  // namespace

absl::Span<const Rule> HashRules() { return kHashRules; }

}  // namespace vigil::engine
