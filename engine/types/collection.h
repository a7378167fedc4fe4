// Collection: one key as a rule sees it: two trees, and some bytes of its own.
//
// A key that does not exist is an empty collection, and the first change creates it. One
// whose tree 0 is left empty is deleted, unless it is a stream.
//
// Pure. Lifetime: that of its Invocation.
#ifndef VIGIL_ENGINE_TYPES_COLLECTION_H_
#define VIGIL_ENGINE_TYPES_COLLECTION_H_

#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/record/element_effect.h"
#include "engine/tree/tree.h"

namespace vigil::engine {

class Collection {
 public:
  struct Origin {
    ValueType type;
    // It begins empty, and takes the place of whatever the key is.
    bool replaces;
    size_t first_report;  // Draft::report_bytes() before its rule
  };
  Collection(RuleRun& run, const KeyRef& key, const KeyState& state, const Origin& origin)
      : run_(run),
        origin_(origin),
        existed_(state.exists),
        expires_at_(state.expires_at),
        pages_(run, key, state.value),
        stored_due_(due()),
        reports_(origin.replaces ? Reports::kOneForAll : Reports::kNone) {}

  ValueType type() const { return origin_.type; }
  bool existed() const { return existed_; }  // before this operation
  // A string that was opened by mistake has no head, and so no format.
  bool has_known_format() const { return pages_.head.known || type() == ValueType::kString; }
  Tree tree(size_t which, TreeOrder order) { return Tree(pages_, which, order); }

  std::string_view metadata() const { return pages_.head.metadata; }
  void set_metadata(std::string_view bytes);
  // From this time on the master runs the rule kTimerRule on the key, again and again,
  // until that sets a later one. Zero: never.
  WallTime due() const { return pages_.head.due; }
  void set_due(WallTime due) { pages_.head.due = due; }
  // The key loses its expiry.
  void Persist() { changed_ |= std::exchange(expires_at_, {}) != WallTime{}; }
  // With its expiry. REQUIRES: this one is from Invocation::Replace, and unchanged.
  void CopyFrom(Collection& source);

  // Tells subscribers of a change. A rule reports each, except in a replacement. If the
  // reports would crowd the pages out of the record, one kReplaced stands for them all.
  void Report(const ElementEffect& change);

  // For the Invocation: writes the head, if anything has changed. That ends its views.
  void Save();

 private:
  enum class Reports { kNone, kEach, kOneForAll };

  bool is_empty() const { return pages_.head.roots[0].count == 0 && type() != ValueType::kStream; }
  void Tell(const ElementEffect& change) {
    run_.draft().Report(pages_.key(), type(), expires_at_, change);
  }
  void DropReports() {
    run_.draft().DropReports(origin_.first_report, pages_.key().database, pages_.key().key);
  }
  [[gnu::noinline]] void TellOnly(ElementChange::Kind kind) { Tell({kind}); }
  void SaveHead();

  RuleRun& run_;
  const Origin origin_;
  const bool existed_;
  WallTime expires_at_;
  Pages pages_;
  const WallTime stored_due_;
  Reports reports_;
  bool reported_ = false;
  bool changed_ = false;  // its metadata or expiry
  std::optional<SmallBuffer<64>> new_metadata_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_COLLECTION_H_
