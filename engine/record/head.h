// Head: the value of a collection's own key. A collection has up to two B+ trees. The
// only leaf of a small tree is in the head; all other pages are ordinary cells in a
// hidden database. So checkpoints, syncs and backups need not know about collections.
//
//   "cart" ─▶ head: id, roots ─▶ id·3 inner ─┬▶ id·4 leaf ─▶ id·6 a large value
//                                            └▶ id·5 leaf
//
// Page 0 is in no tree. With an expiry it is a *timer*: its value is the key of a hash,
// and it is due with the first field that expires. Without one it is an *orphan*: the
// head is gone, and its value lists the subtrees that are still to be freed, as varints.
//
// A head is a tuple, and a later version extends it by an added field (base/tuple.h). No rule
// reads, changes, replaces or deletes such a head. Expiry, eviction and a flush still remove it,
// so a later version must keep the meaning of `id`, `page_bytes` and the roots.
//
// Pure. Lifetime: a view of the encoding.
// Invariant: every other page is reachable from exactly one head or orphan.
#ifndef VIGIL_ENGINE_RECORD_HEAD_H_
#define VIGIL_ENGINE_RECORD_HEAD_H_

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/coding.h"
#include "engine/concurrency/clock.h"
#include "engine/record/databases.h"

namespace vigil::engine {

struct Head {
  // 1 and 2 stand for the leaves in the head.
  static constexpr uint64_t kFirstPage = 3;

  struct Root {
    uint64_t count = 0;  // of the tree's elements
    uint64_t page = 0;   // 0: `leaf` is the whole tree
    std::string_view leaf = {};
  };

  // Never fails: see `known`.
  static Head Decode(std::string_view bytes);
  static uint64_t DecodeId(std::string_view bytes) { return TupleReader(bytes).Unsigned(); }
  void EncodeTo(ByteBuffer& bytes) const;
  // The value of the orphan that this head leaves.
  std::string Orphan() const;

  // Random. 0: it has no page, and the next three are not stored.
  uint64_t id = 0;
  uint64_t next_page = kFirstPage;
  uint64_t page_bytes = 0;  // of the values of all pages but page 0
  WallTime due = {};        // of the timer; zero: there is none
  uint64_t salt = 0;        // of a tree in hash order, once it has been split
  std::string_view metadata = {};
  std::array<Root, 2> roots = {};
  // False if the bytes had more than this version knows, which EncodeTo() would drop.
  bool known = true;
};

class PageKey {
 public:
  PageKey(uint64_t id, uint64_t number)
      : size_(static_cast<size_t>(StoreVarint(number, bytes_ + kCollectionIdBytes) - bytes_)) {
    StoreLittleEndian<kCollectionIdBytes>(id, bytes_);
  }
  operator std::string_view() const { return {bytes_, size_}; }  // NOLINT

 private:
  char bytes_[kCollectionIdBytes + kVarintBytesMax];
  size_t size_;
};

// Of a page's key, if that is page 0; otherwise 0.
uint64_t IdOfPageZero(std::string_view key);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_HEAD_H_
