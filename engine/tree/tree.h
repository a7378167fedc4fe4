// Tree: a counted B+ tree of keys with values. Inner pages hold the number of elements
// below each child, so an element is found by its rank, from 0, as quickly as by its key.
//
// A value of more than a quarter of a page gets a page of its own. A long key makes an
// oversized leaf.
//
// Pure. Errors: see RuleRun::status().
// Lifetime: a view of its Pages; cheap to make. The bytes that it returns are valid until
// this tree is changed, and may be the arguments of that change.
#ifndef VIGIL_ENGINE_TREE_TREE_H_
#define VIGIL_ENGINE_TREE_TREE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/record/page.h"
#include "engine/tree/balancer.h"
#include "engine/tree/pages.h"

namespace vigil::engine {

struct Element {
  std::string_view key;
  std::string_view value;
};

class Tree {
 public:
  // Returns false to stop. It must not change this tree.
  using Visitor = absl::FunctionRef<bool(const Element&)>;

  // `which`: 0 or 1. A tree always has the same order.
  Tree(Pages& pages, size_t which, TreeOrder order) : pages_(pages), which_(which), order_(order) {}

  uint64_t size() const { return root().count; }
  bool empty() const { return size() == 0; }
  // False: it is one leaf, within the head.
  bool paged() const { return root().page != 0; }

  // --- By key: not in TreeOrder::kRank.
  std::optional<std::string_view> Find(std::string_view key) const;
  // True: it is new. To put what is there already is no change.
  bool Put(std::string_view key, std::string_view value = {});
  bool Erase(std::string_view key);  // true: it was there
  // The number of smaller keys. REQUIRES: TreeOrder::kKey.
  uint64_t LowerBound(std::string_view key) const;
  // Put, without the search in the leaf. REQUIRES: `key` is new; and in TreeOrder::kKey,
  // above all others.
  void Append(std::string_view key, std::string_view value);

  // --- By rank.
  Element At(uint64_t rank) const;  // empty beyond the end
  // The elements from `begin` to before `end`, as far as there are any; if `reverse`, the
  // last of them first.
  void Visit(uint64_t begin, uint64_t end, bool reverse, Visitor visit) const;
  void Visit(Visitor visit) const { Visit(0, size(), false, visit); }
  void EraseRange(uint64_t begin, uint64_t end);
  // These two REQUIRE: TreeOrder::kRank; rank <= size(), or rank < size().
  void Insert(uint64_t rank, std::string_view value);
  void Assign(uint64_t rank, std::string_view value);

  // Visits whole leaves, until it has seen `count` elements, and returns the next cursor.
  // A scan begins and ends with 0, and sees every element that stays, on whichever nodes
  // it runs. REQUIRES: TreeOrder::kHash.
  uint64_t Scan(uint64_t cursor, uint64_t count,
                absl::FunctionRef<void(const Element&)> visit) const;

 private:
  // Some entries of a leaf, or a place between two.
  struct Position {
    TreePath path;
    std::string_view leaf = {};
    uint64_t leaf_count = 0;
    uint64_t index = 0;  // in the leaf
    size_t begin = 0;    // offsets in the leaf
    size_t end = 0;
    LeafEntry entry = {};

    bool found() const { return end > begin; }
  };

  Head::Root& root() const { return pages_.head.roots[which_]; }
  // These three find only the leaf. choose(inner page) returns the child to go on with.
  template <typename Choose>
  Position Descend(Choose choose) const;
  Position LeafOf(uint64_t rank) const;
  Position LeafOf(std::string_view key) const;
  Position SeekEnd() const;
  Position Seek(std::string_view key) const;
  Position Seek(uint64_t rank, bool with_entry) const;
  Element ElementOf(const LeafEntry& entry) const;
  // False: the entry has no value of this size.
  bool Overwrite(const Position& at, std::string_view value);
  // In place of the entry, if it was found.
  void Store(Position& at, std::string_view key, std::string_view value);
  void Splice(Position& at, std::string_view entries, int64_t added);

  Pages& pages_;
  const size_t which_;
  const TreeOrder order_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TREE_TREE_H_
