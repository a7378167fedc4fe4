// Invocation: the interface through which a rule (the function that implements one command)
// accesses its keys, its arguments and its result.
//
//   void HashValueSize(Invocation& op) {
//     Collection* const hash = op.Open(ValueType::kHash);
//     if (hash == nullptr) return;
//     op.out.Add(hash->tree(0, TreeOrder::kHash).Find(op.in.String()).value_or("").size());
//   }
//
// Changes to collections take effect only if the rule does not fail. The arguments may come from
// the network, and must not be trusted. An empty result means that there was nothing to return yet:
// a blocking caller tries again when a key has changed.
//
// Pure: on the same data, with the same time and seed, a rule does the same on every node.
#ifndef VIGIL_ENGINE_TYPES_INVOCATION_H_
#define VIGIL_ENGINE_TYPES_INVOCATION_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/status/status.h"
#include "engine/base/coding.h"
#include "engine/draft/rule_run.h"
#include "engine/types/collection.h"
#include "engine/types/rule.h"

namespace vigil::engine {

class Invocation : public RuleRun {
 public:
  // Runs the rule. On success its changes are left in the draft, the workspace's pending changes.
  // REQUIRES: `call` was decoded.
  static absl::Status Run(const RuleCall& call, Workspace& workspace, OperationTimer& timer,
                          internal::Outcome& outcome, bool nested = false);
  // Runs one command of a batch. If the command fails, the caller must fail the batch.
  absl::Status RunNested(const internal::Command& command, internal::Outcome& outcome);

  TupleReader in;
  // The result. A loop whose length depends on the arguments must stop when out.full() is true. The
  // rule then fails.
  TupleWriter<> out;

  const internal::Command& command() const { return call_.command; }
  const Rule& rule() const { return *call_.rule; }
  std::string_view value() const { return command().value; }
  size_t key_count() const { return call_.keys.size(); }
  // Returns key `i`, or the last key if `i` is out of range.
  const KeyName& key(size_t i) const { return call_.keys[std::min(i, key_count() - 1)]; }
  // Returns `condition`. If it is false and the command is part of a batch, the batch fails.
  // Outside a batch, a false condition is not an error.
  bool Require(bool condition);
  // Returns `element`, which a caller wants to add to a collection. Fails the rule if it is too long.
  std::string_view NewElement(std::string_view element) {
    if (element.size() > limits().max_value_bytes) [[unlikely]]
      Fail(limits().CheckElement(element.size()));
    return element;
  }
  bool in_batch() const { return nested_; }

  WallTime now() { return workspace().now(); }
  WallTime expiry_cutoff() { return workspace().expiry_cutoff(); }

  // --- Collections.
  // Opens a collection. Fails the rule and returns null if the key has another type or an unknown
  // format. Opening a key again returns the same object.
  Collection* Open(ValueType type, const KeyName& name) {
    return Open(type, name, /*replaces=*/false);
  }
  Collection* Open(ValueType type) { return Open(type, key(0)); }
  // Returns an empty collection, which replaces the key and its expiry when the rule ends. If it
  // stays empty, the key is deleted. Until then Open() returns the old collection.
  Collection& Replace(ValueType type, const KeyName& name) {
    return *Open(type, name, /*replaces=*/true);
  }
  // Frees an unchanged collection that Open() has returned. Views of its elements stay valid.
  void Close(const KeyName& name) {
    if (others_) others_->erase(NameOf(name, /*replaces=*/false));
  }

  // --- Keys of any type. These methods do not see this rule's changes to collections.
  KeyState Find(const KeyName& name);
  // Fails the rule and returns nullopt if the key is a collection.
  std::optional<KeyState> FindString(const KeyName& name);
  // Lookups for a write. Unlike Find, they do not count as an access for the eviction policy.
  KeyRef Locate(size_t i = 0) { return workspace().Locate(key(i)); }
  KeyState Peek(const KeyRef& key) { return workspace().Read(key); }
  std::optional<KeyState> PeekString(const KeyRef& key) { return StringIn(Peek(key)); }

  // Returns false if the rule has failed. First fails the rule if its result is too large.
  bool MayWrite();
  // Set, Delete and Edit add to the transaction's pending changes at once, unless MayWrite() is
  // false. They fail the rule if a value is too long.
  //
  // Their changes can be undone only back to a savepoint. If the rule fails later and has no
  // savepoint, the whole transaction must fail. So either call Draft::SetSavepoint first, or call
  // these methods only after all checks are done and any large result is written.
  void Set(const KeyRef& key, std::string_view value, WallTime expires_at);
  void Delete(const KeyRef& key);
  // Edits the string whose state is `present`, and creates it if it does not exist.
  // REQUIRES: `edits` are sorted by offset.
  void Edit(const KeyRef& key, const KeyState& present, absl::Span<const Patch::Edit> edits);

 private:
  // Identifies an open collection as (replaces, database, key). `replaces` is true for a collection
  // from Replace(). Such collections sort last, so they are saved last.
  using Name = std::tuple<bool, int, std::string>;
  using Others = std::map<Name, std::optional<Collection>>;

  Invocation(const RuleCall& call, Workspace& workspace, OperationTimer& timer,
             internal::Outcome& outcome, size_t result_bytes_max, bool nested)
      : RuleRun(workspace, timer, call.command.seed),
        in(call.command.arguments),
        out(outcome.tuple, result_bytes_max),
        call_(call),
        outcome_(outcome),
        nested_(nested),
        first_report_(workspace.draft().report_bytes()) {}

  void RunRule();
  void CheckResult();
  void RunAndSave();
  void RollBackRule(uint64_t revision, size_t proposed_bytes);
  void SaveOthers();
  static Name NameOf(const KeyName& name, bool replaces) {
    return {replaces, name.database, std::string(name.name)};
  }
  Others::value_type& OtherNamed(const KeyName& name, bool replaces);
  Collection* Open(ValueType type, const KeyName& name, bool replaces);
  void CountRead(const KeyName& name, bool found);
  std::optional<KeyState> StringIn(const KeyState& state);

  const RuleCall& call_;
  internal::Outcome& outcome_;
  const bool nested_;
  const size_t first_report_;
  std::unique_ptr<Others> others_;
  std::optional<Collection> first_;  // The collection of key(0), once opened.
};

// Encodes values that a rule wants to store. A TupleReader decodes them.
std::string TupleOf(const auto&... values) {
  std::string bytes;
  TupleWriter(bytes).Add(values...);
  return bytes;
}

// The precondition of a command: whether the key must exist, and which version it must have.
class Condition {
 public:
  explicit Condition(TupleReader& in) { in.Read(when_), in.Read(version_); }

  bool always_holds() const { return when_ == When::kAlways && !version_; }
  bool HoldsFor(const KeyState& key) const {
    return version_.value_or(key.version) == key.version &&
           (when_ == When::kAlways || key.exists == (when_ == When::kIfPresent));
  }

 private:
  When when_;
  std::optional<uint64_t> version_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_INVOCATION_H_
