// Collection: a hash, list, set, sorted set or stream, as seen by a rule (the implementation of a
// command). It consists of two B+ trees, numbered 0 and 1, and some bytes of metadata. The value
// stored under the collection's key is called the head.
//
// A key that does not exist is an empty collection, and the first change creates it. A collection
// whose tree 0 is left empty is deleted, unless it is a stream.
//
// Pure. Lifetime: valid as long as its Invocation.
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
    // True if the collection begins empty, and replaces any present value of the key.
    bool replaces;
    // The size of the transaction's change reports (see Report()) before the rule began.
    size_t first_report;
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
  bool existed() const { return existed_; }  // True if the key existed before this operation.
  // False if the head has a format that this version does not know. True for a string that was
  // opened by mistake, because a string has no head.
  bool has_known_format() const { return pages_.head.known || type() == ValueType::kString; }
  Tree tree(size_t which, TreeOrder order) { return Tree(pages_, which, order); }

  std::string_view metadata() const { return pages_.head.metadata; }
  void set_metadata(std::string_view bytes);
  // The collection's timer. From this time on, the master runs kTimerRule on the key repeatedly,
  // until that rule sets a later time. Zero means no timer.
  WallTime due() const { return pages_.head.due; }
  void set_due(WallTime due) { pages_.head.due = due; }
  // Removes the key's expiry.
  void Persist() { changed_ |= std::exchange(expires_at_, {}) != WallTime{}; }
  // Copies `source`, including its expiry.
  // REQUIRES: this collection comes from Invocation::Replace, and is unchanged.
  void CopyFrom(Collection& source);

  // Adds a report of a changed element to the log record, for subscribers. A rule must report every
  // change, unless it replaces the collection. If the reports grow too large for the record, they
  // are dropped in favour of a single report that the whole collection was replaced.
  void Report(const ElementEffect& change);

  // Writes the head, if anything has changed. Called by Invocation. Invalidates views into the
  // head.
  void Save();

 private:
  enum class Reports { kNone, kEach, kOneForAll };

  bool is_empty() const { return pages_.head.roots[0].count == 0 && type() != ValueType::kStream; }
  void EmitReport(const ElementEffect& change) {
    run_.draft().Report(pages_.key(), type(), expires_at_, change);
  }
  void DropReports() {
    run_.draft().DropReports(origin_.first_report, pages_.key().database, pages_.key().key);
  }
  [[gnu::noinline]] void EmitKind(ElementChange::Kind kind) { EmitReport({kind}); }
  void SaveHead();

  RuleRun& run_;
  const Origin origin_;
  const bool existed_;
  WallTime expires_at_;
  Pages pages_;
  const WallTime stored_due_;
  Reports reports_;
  bool reported_ = false;
  bool changed_ = false;  // True if the metadata or the expiry has changed.
  std::optional<SmallBuffer<64>> new_metadata_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_COLLECTION_H_
