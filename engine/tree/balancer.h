// Balancer: splits and merges the pages of a tree, from a leaf that has changed up to the root.
// Pages are merged when they are less than a quarter full, and never borrow from a neighbour
// (Johnson and Shasha, "B-trees with inserts and deletes", 1993).
//
// Pure.
// Invariants: all leaves are equally deep. Only the leaf that is stored inline in the collection's
// head is ever empty.
#ifndef VIGIL_ENGINE_TREE_BALANCER_H_
#define VIGIL_ENGINE_TREE_BALANCER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/small_vector.h"
#include "engine/record/page.h"
#include "engine/tree/pages.h"

namespace vigil::engine {

enum class TreeOrder {
  kRank,  // Elements have no keys, and stay where they were inserted.
  kKey,   // Elements are sorted by the bytes of their keys.
  // Leaves are ordered by a hash of the keys, which is also the cursor of a scan. Within a leaf,
  // elements are in insertion order. So a small hash keeps its insertion order, as in Redis.
  kHash,
};

// The size of a scan cursor. It has only 48 bits, because JavaScript clients store it in a double.
inline constexpr size_t kCursorBytes = 6;

// For TreeOrder::kHash. CursorOfKey() returns the hash by which a key is ordered. HashOrderKey()
// encodes a cursor for comparison with separators, and CursorOf() decodes a separator.
uint64_t CursorOfKey(std::string_view key, uint64_t salt);
std::string_view HashOrderKey(uint64_t cursor, char (&bytes)[kCursorBytes]);
uint64_t CursorOf(std::string_view separator);

// The path from the root to a page.
struct TreePath {
  struct Step {
    Pages::Ref page;
    size_t child;
    uint64_t count;  // The number of elements under that child when the path was found.
    bool is_last;
  };
  SmallVector<Step, 4> parents;
  Pages::Ref page = {};
};

class Balancer {
 public:
  // Where to split a leaf. Splitting at one end keeps the leaves full in a tree that grows at that
  // end.
  enum class Cut { kInHalf, kAfterFirst, kBeforeLast };

  // `path` leads to the changed leaf, and is consumed by the Balancer.
  // REQUIRES: the element counts in the pages along the path are up to date.
  Balancer(Pages& pages, size_t which, TreeOrder order, TreePath& path)
      : pages_(pages),
        root_(pages.head.roots[which]),
        leaf_in_head_(which + 1),
        order_(order),
        path_(path) {}

  void SplitLeaf(Cut cut);
  void AfterShrinking(size_t leaf_bytes);

 private:
  // Inserts the new page `right` into the parent. `right` has taken `count` elements from the page
  // at the end of the path.
  void AddSibling(uint64_t right, uint64_t count, std::string separator);
  // Merges the children `left` and `left` + 1 of `parent`, if they fit into a page.
  bool Merge(const Pages::Ref& parent, size_t left);
  void ShrinkRoot();

  Pages& pages_;
  Head::Root& root_;
  const uint64_t leaf_in_head_;
  const TreeOrder order_;
  TreePath& path_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TREE_BALANCER_H_
