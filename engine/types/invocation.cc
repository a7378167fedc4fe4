#include "engine/types/invocation.h"

#include "absl/strings/str_cat.h"
#include "engine/types/string_editor.h"

namespace vigil::engine {

absl::Status Invocation::Run(const RuleCall& call, const Context& context,
                             MutationResult& result) {
  Invocation op(call, context, result.tuple);
  call.rule->run(op);
  for (auto& [name, collection] : op.collections_)
    op.Fail(collection->status());
  if (op.out.full()) {
    op.Fail(TooLargeError(absl::StrCat(
        "the result has more than ", context.result_bytes_max,
        " bytes; nothing was applied. Ask for fewer elements at a time")));
  }
  if (!op.status_.ok() || !call.rule->has(Rule::kWrites)) return op.status_;
  for (auto& [name, collection] : op.collections_) collection->Seal();
  for (auto& [name, collection] : op.collections_)
    op.changed_ |= collection->SaveTo(context.batch);
  result.applied = op.changed_;
  result.popped = op.changed_ && call.rule->has(Rule::kPops);
  return absl::OkStatus();
}

Collection* Invocation::Open(ValueType type, const KeyName& name,
                             bool replaces) {
  const uint8_t database = context_.store.Physical(name.database);
  auto& [owned, collection] =
      *collections_.try_emplace({replaces, database, std::string(name.name)})
           .first;
  if (!collection) {
    const KeyState state = replaces ? KeyState{} : Find(name);
    collection.emplace(
        context_.store,
        Collection::Origin{database, std::get<2>(owned),
                           state.exists ? state.type : type, replaces},
        state, limits(), Uniform(UINT64_MAX));
  }
  if (collection->type() == type || !collection->existed()) return &*collection;
  Fail(WrongTypeError());
  return nullptr;
}

Collection* Invocation::Open(ValueType type, const KeyName& name) {
  return Open(type, name, /*replaces=*/false);
}

Collection& Invocation::Replace(ValueType type, const KeyName& name) {
  return *Open(type, name, /*replaces=*/true);
}

KeyState Invocation::Find(const KeyName& name) {
  return context_.store.Find(context_.store.Physical(name.database), name.name);
}

std::optional<KeyState> Invocation::FindString(const KeyName& name) {
  const KeyState state = Find(name);
  if (state.type == ValueType::kString) return state;
  Fail(WrongTypeError());
  return std::nullopt;
}

bool Invocation::Mutate(const KeyName& name, Mutation mutation) {
  collections_.clear();
  mutation.key = name.name;
  mutation.database = context_.store.Physical(name.database);
  Fail(Validate(mutation, limits()));
  if (!status_.ok()) return false;
  const auto lookup = [&](uint8_t database, std::string_view key) {
    return context_.store.Find(database, key);
  };
  MutationResult result;
  Fail(context_.batch.Add(mutation, lookup, expiry_cutoff(), limits(), result));
  changed_ |= result.applied;
  return status_.ok();
}

void Invocation::Edit(const KeyName& name, const StringEditor& bytes) {
  if (!bytes.changed()) return;
  collections_.clear();
  const Mutation last_byte{.kind = Mutation::Kind::kSetRange,
                           .database = context_.store.Physical(name.database),
                           .key = name.name,
                           .value = "?",
                           .offset = bytes.last_offset()};
  Fail(Validate(last_byte, limits()));
  if (!status_.ok()) return;
  context_.batch.Edit(last_byte.database, name.name, bytes.original(),
                      bytes.EncodePatch(), limits());
  changed_ = true;
}

// SplitMix64 (Steele, Lea and Flood, 2014): unlike Random, it costs nothing to seed.
uint64_t Invocation::Uniform(uint64_t n) {
  uint64_t z = random_ += 0x9E3779B97F4A7C15u;
  z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9u;
  z = (z ^ (z >> 27)) * 0x94D049BB133111EBu;
  return (z ^ (z >> 31)) % n;
}

}  // namespace vigil::engine
