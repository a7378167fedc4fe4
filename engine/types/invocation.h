// Invocation: what a rule is written against: its keys, its arguments and its result.
//
//   void HashValueSize(Invocation& op) {
//     Collection* const hash = op.Open(ValueType::kHash);
//     if (hash == nullptr) return;
//     op.out.Add(hash->tree(0, TreeOrder::kHash).Find(op.in.String()).value_or("").size());
//   }
//
// Changes of collections count only if the rule ends without having failed. The arguments
// may come from the network, and be anything. A result without bytes means that there was
// nothing to return yet: a caller that waits tries again when a key has changed.
//
// Pure: on the same data, with the same time and seed, a rule does the same on every node.
#ifndef VIGIL_ENGINE_TYPES_INVOCATION_H_
#define VIGIL_ENGINE_TYPES_INVOCATION_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/status/status.h"
#include "engine/record/tuple.h"
#include "engine/types/collection.h"
#include "engine/types/rule.h"

namespace vigil::engine {

class StringEditor;

class Invocation {
 public:
  struct Context {
    RuleStore& store;
    MutationBatch& batch;  // `store` shows its changes
    const MutationLimits& limits;
    uint64_t seed;
    size_t result_bytes_max;
  };
  // Runs the rule, and adds its changes to the batch.
  static absl::Status Run(const RuleCall& call, const Context& context,
                          MutationResult& result);

  TupleReader in;
  // A loop that the arguments bound must end when this is full(). The rule then fails.
  TupleWriter out;

  size_t key_count() const { return call_.keys.size(); }
  // Beyond the last key, that one.
  const KeyName& key(size_t i) const {
    return call_.keys[std::min(i, key_count() - 1)];
  }

  // Null: the key has another type, and the rule has failed. The same key gives the same object.
  Collection* Open(ValueType type, const KeyName& name);
  Collection* Open(ValueType type) { return Open(type, key(0)); }
  // An empty collection, which in the end replaces the key and its expiry, or deletes it.
  // Until then Open() gives what it was.
  Collection& Replace(ValueType type, const KeyName& name);

  // A key of any type, without this rule's changes of collections.
  KeyState Find(const KeyName& name);
  // Likewise; nullopt: it is a collection, and the rule has failed.
  std::optional<KeyState> FindString(const KeyName& name);
  // Writes a string, or deletes a key: at once and for good, so check everything before.
  // It ends all views and collections. False: the rule has failed.
  bool Mutate(const KeyName& name, Mutation mutation);
  // Likewise. REQUIRES: `bytes` began with the key as it is now.
  void Edit(const KeyName& name, const StringEditor& bytes);

  // The message is Redis', without "ERR". The code is kInvalidArgument, kOutOfRange,
  // kNotFound or kAlreadyExists: the others speak of the node.
  void Fail(const absl::Status& why) { status_.Update(why); }

  WallTime now() { return context_.store.now(); }
  WallTime expiry_cutoff() { return context_.store.expiry_cutoff(); }
  // Uniform in [0, n). REQUIRES: n > 0.
  uint64_t Uniform(uint64_t n);
  const MutationLimits& limits() const { return context_.limits; }

 private:
  Invocation(const RuleCall& call, const Context& context, std::string& result)
      : in(call.arguments),
        out(result, context.result_bytes_max),
        call_(call),
        context_(context),
        random_(context.seed) {}

  Collection* Open(ValueType type, const KeyName& name, bool replaces);

  const RuleCall& call_;
  const Context& context_;
  uint64_t random_;
  // By whether it replaces, which is saved last; physical database; key.
  std::map<std::tuple<bool, uint8_t, std::string>, std::optional<Collection>>
      collections_;
  bool changed_ = false;
  absl::Status status_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_INVOCATION_H_
