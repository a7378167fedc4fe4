// Collection: one key as a rule sees it: two trees, and some bytes of its own.
//
// A key that does not exist is an empty collection, and the first change creates it. One
// whose tree 0 is left empty is deleted, unless it is a stream.
//
// Pure. Lifetime: that of its Invocation.
#ifndef VIGIL_ENGINE_TYPES_COLLECTION_H_
#define VIGIL_ENGINE_TYPES_COLLECTION_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/mutation/batch.h"
#include "engine/record/element_effect.h"
#include "engine/tree/tree.h"
#include "engine/types/rule_store.h"

namespace vigil::engine {

class Collection {
 public:
  struct Origin {
    uint8_t database;  // physical
    std::string_view key;
    ValueType type;
    bool
        replaces;  // it begins empty, and takes the place of whatever the key is
  };
  Collection(RuleStore& store, const Origin& origin, const KeyState& state,
             const MutationLimits& limits, uint64_t random);
  Collection(const Collection&) = delete;
  Collection& operator=(const Collection&) = delete;

  ValueType type() const { return origin_.type; }
  bool existed() const { return existed_; }  // before this operation
  Tree tree(size_t which, TreeOrder order) {
    return Tree(pager_, which, order);
  }

  std::string_view metadata() const { return pager_.head.metadata; }
  void set_metadata(std::string bytes);
  // From this time on the master runs the rule kTimerRule on the key, again and again,
  // until that sets a later one. Zero: never.
  WallTime due() const { return pager_.head.due; }
  void set_due(WallTime due) { pager_.head.due = due; }
  // The key loses its expiry with the next change.
  void Persist() { expires_at_ = {}; }
  // With its expiry. REQUIRES: this one is from Invocation::Replace, and unchanged.
  void CopyFrom(Collection& source);

  // Tells subscribers of a change. A rule reports each, except in a replacement. If the
  // reports would crowd the pages out of the record, one kReplaced stands for them all.
  void Report(const ElementEffect& change);

  // --- For the Invocation. Saving ends the views of all collections, so all are sealed first.
  const absl::Status& status() const { return pager_.status(); }
  void Seal();
  // Returns whether anything has changed.
  bool SaveTo(MutationBatch& batch);

 private:
  bool is_empty() const {
    return pager_.head.roots[0].count == 0 && type() != ValueType::kStream;
  }
  void SavePages(MutationBatch& batch);

  RuleStore& store_;
  const Origin origin_;
  const bool existed_;
  WallTime expires_at_;
  Pager pager_;
  const WallTime stored_due_;
  std::optional<std::string> new_metadata_;
  size_t report_bytes_max_;  // 0: the elements are not told
  std::string reports_;      // encoded effects
  std::string sealed_;       // the new head; empty: nothing has changed
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_COLLECTION_H_
