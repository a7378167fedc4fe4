// Tree: a counted B+ tree of keys with values. Inner pages hold the number of elements below each
// child, so an element is found by its rank, from 0, as quickly as by its key.
//
// A value of more than a quarter of a page gets a page of its own. A long key makes an oversized
// leaf.
//
// Pure. Errors: see RuleRun::status().
// Lifetime: a view of its Pages; cheap to make. The bytes that it returns are valid until this tree
// is changed, and may be the arguments of that change.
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
  // A visitor returns false to stop. It must not change this tree.
  using Visitor = absl::FunctionRef<bool(const Element&)>;

  // `which` selects tree 0 or 1 of the collection. A tree must always be opened with the same
  // `order`.
  Tree(Pages& pages, size_t which, TreeOrder order) : pages_(pages), which_(which), order_(order) {}

  uint64_t size() const { return root().count; }
  bool empty() const { return size() == 0; }
  // False if the whole tree is one leaf, stored inline in the collection's head.
  bool paged() const { return root().page != 0; }

  // --- Access by key. Not available with TreeOrder::kRank.
  std::optional<std::string_view> Find(std::string_view key) const;
  // Returns true if `key` is new. Storing the present value again changes nothing.
  bool Put(std::string_view key, std::string_view value = {});
  bool Erase(std::string_view key);  // Returns true if `key` existed.
  // Returns the number of keys below `key`. REQUIRES: TreeOrder::kKey.
  uint64_t LowerBound(std::string_view key) const;
  // Like Put, but skips the search within the leaf.
  // REQUIRES: `key` is new. With TreeOrder::kKey it is also greater than all other keys.
  void Append(std::string_view key, std::string_view value);

  // --- Access by rank.
  Element At(uint64_t rank) const;  // Returns an empty element if rank >= size().
  // Visits the elements with ranks in [begin, min(end, size())), backwards if `reverse` is true.
  void Visit(uint64_t begin, uint64_t end, bool reverse, Visitor visit) const;
  void Visit(Visitor visit) const { Visit(0, size(), false, visit); }
  void EraseRange(uint64_t begin, uint64_t end);
  // REQUIRES: TreeOrder::kRank. Insert needs rank <= size(), and Assign needs rank < size().
  void Insert(uint64_t rank, std::string_view value);
  void Assign(uint64_t rank, std::string_view value);

  // Visits whole leaves until at least `count` elements were seen, and returns the next cursor. A
  // scan begins and ends with cursor 0. It sees every element that exists throughout, even if its
  // calls run on different nodes. REQUIRES: TreeOrder::kHash.
  uint64_t Scan(uint64_t cursor, uint64_t count,
                absl::FunctionRef<void(const Element&)> visit) const;

 private:
  // A range of entries in a leaf. An empty range is an insertion point.
  struct LeafRange {
    TreePath path;
    std::string_view leaf = {};
    uint64_t leaf_count = 0;
    uint64_t index = 0;  // The rank within the leaf.
    size_t begin = 0;    // `begin` and `end` are byte offsets in the leaf.
    size_t end = 0;
    LeafEntry entry = {};

    bool found() const { return end > begin; }
  };

  Head::Root& root() const { return pages_.head.roots[which_]; }
  // Descend() and LeafOf() find the leaf, but not the entry in it. choose(inner_page) returns the
  // child to descend into.
  template <typename Choose>
  LeafRange Descend(Choose choose) const;
  LeafRange LeafOf(uint64_t rank) const;
  LeafRange LeafOf(std::string_view key) const;
  LeafRange SeekEnd() const;
  LeafRange Seek(std::string_view key) const;
  LeafRange Seek(uint64_t rank, bool with_entry) const;
  Element ElementOf(const LeafEntry& entry) const;
  // Overwrites the value in place. Returns false unless the entry has an inline value of that size.
  bool Overwrite(const LeafRange& at, std::string_view value);
  // Stores an element at `at`. Replaces the entry there if at.found(), and inserts otherwise.
  void Store(LeafRange& at, std::string_view key, std::string_view value);
  void Splice(LeafRange& at, std::string_view entries, int64_t added);

  Pages& pages_;
  const size_t which_;
  const TreeOrder order_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TREE_TREE_H_
