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
  // Runs the rule, and leaves its changes in the draft, unless it fails. REQUIRES: `call`
  // was decoded.
  static absl::Status Run(const RuleCall& call, Workspace& workspace, OperationTimer& timer,
                          internal::Outcome& outcome, bool nested = false);
  // For a batch, which must fail if this does.
  absl::Status RunNested(const internal::Command& command, internal::Outcome& outcome);

  TupleReader in;
  // A loop that the arguments bound must end when this is full(). The rule then fails.
  TupleWriter<> out;

  const internal::Command& command() const { return call_.command; }
  const Rule& rule() const { return *call_.rule; }
  std::string_view value() const { return command().value; }
  size_t key_count() const { return call_.keys.size(); }
  // Beyond the last key, that one.
  const KeyName& key(size_t i) const { return call_.keys[std::min(i, key_count() - 1)]; }
  // Returns `condition`. If it does not hold, a batch fails; a lone command does not.
  bool Require(bool condition);
  bool in_batch() const { return nested_; }

  WallTime now() { return workspace().now(); }
  WallTime expiry_cutoff() { return workspace().expiry_cutoff(); }

  // --- Collections.
  // Null: the key has another type or an unknown format, and the rule has failed. The same key gives
  // the same object.
  Collection* Open(ValueType type, const KeyName& name) {
    return Open(type, name, /*replaces=*/false);
  }
  Collection* Open(ValueType type) { return Open(type, key(0)); }
  // An empty collection, which in the end replaces the key and its expiry, or deletes it.
  // Until then Open() gives what it was.
  Collection& Replace(ValueType type, const KeyName& name) {
    return *Open(type, name, /*replaces=*/true);
  }
  // Frees an object of Open() that has not changed. Its views stay valid.
  void Close(const KeyName& name) {
    if (others_) others_->erase(NameOf(name, /*replaces=*/false));
  }

  // --- Keys of any type, without this rule's changes of collections.
  KeyState Find(const KeyName& name);
  // Nullopt: it is a collection, and the rule has failed.
  std::optional<KeyState> FindString(const KeyName& name) { return StringIn(Find(name)); }
  // For a write: unlike Find, these do not count as a use of the key.
  KeyRef Locate(size_t i = 0) { return workspace().Locate(key(i)); }
  KeyState Peek(const KeyRef& key) { return workspace().Read(key); }
  std::optional<KeyState> PeekString(const KeyRef& key) { return StringIn(Peek(key)); }

  // False: the rule has failed, as it does now if its result is too large.
  bool MayWrite();
  // These write at once, and only if MayWrite(). They fail the rule if a value is too long.
  // Check everything before, and give a result that may be large before, or else call
  // Draft::SetSavepoint. Otherwise a later failure is that of the whole transaction.
  void Set(const KeyRef& key, std::string_view value, WallTime expires_at);
  void Delete(const KeyRef& key);
  // Of the string that is `present`, which need not exist. REQUIRES: `edits` ascend.
  void Edit(const KeyRef& key, const KeyState& present, absl::Span<const Patch::Edit> edits);

 private:
  // Whether it replaces, which is saved last; database; key.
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
  void TakeBack(uint64_t revision, size_t proposed_bytes);
  void SaveOthers();
  static Name NameOf(const KeyName& name, bool replaces) {
    return {replaces, name.database, std::string(name.name)};
  }
  Others::value_type& OtherNamed(const KeyName& name, bool replaces);
  Collection* Open(ValueType type, const KeyName& name, bool replaces);
  std::optional<KeyState> StringIn(const KeyState& state);

  const RuleCall& call_;
  internal::Outcome& outcome_;
  const bool nested_;
  const size_t first_report_;
  std::unique_ptr<Others> others_;
  std::optional<Collection> first_;  // of key(0)
};

// For what a rule stores. A TupleReader reads it again.
std::string TupleOf(const auto&... values) {
  std::string bytes;
  TupleWriter(bytes).Add(values...);
  return bytes;
}

// The *condition* of a command: whether the key must exist, and its version.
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
