// Balancer: splits and merges the pages of a tree, from a leaf that has changed up to the
// root. Pages are merged when they are less than a quarter full, and never borrow from a
// neighbour (Johnson and Shasha, "B-trees with inserts and deletes", 1993).
//
// Pure.
// Invariants: all leaves are equally deep; only the leaf in the head is ever empty.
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
  kRank,  // elements have no keys, and stay where they were inserted
  kKey,   // by the bytes of the keys
  // Leaves by a hash of the keys, which is also the cursor of a scan. Within a leaf, as
  // they came: so a small hash keeps the order of insertion, as in Redis.
  kHash,
};

// JavaScript's clients keep a cursor in a double.
inline constexpr size_t kCursorBytes = 6;

// The place of a key in TreeOrder::kHash; what separators are compared with there; and back.
uint64_t CursorOfKey(std::string_view key, uint64_t salt);
std::string_view HashOrderKey(uint64_t cursor, char (&bytes)[kCursorBytes]);
uint64_t CursorOf(std::string_view separator);

// The way from the root to a page.
struct TreePath {
  struct Step {
    Pages::Ref page;
    size_t child;
    uint64_t count;  // of that child, when the path was found
    bool is_last;
  };
  SmallVector<Step, 4> parents;
  Pages::Ref page = {};
};

class Balancer {
 public:
  // A tree that grows at one end leaves full leaves behind.
  enum class Cut { kInHalf, kAfterFirst, kBeforeLast };

  // `path` leads to the leaf, and is used up. The counts on it are up to date.
  Balancer(Pages& pages, size_t which, TreeOrder order, TreePath& path)
      : pages_(pages),
        root_(pages.head.roots[which]),
        leaf_in_head_(which + 1),
        order_(order),
        path_(path) {}

  void SplitLeaf(Cut cut);
  void AfterShrinking(size_t leaf_bytes);

 private:
  // The page of the path has given the page `right` so many of its elements.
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
