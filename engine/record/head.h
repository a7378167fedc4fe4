// A Head is the value that is stored under a collection's key. A collection has up to two B+ trees.
// A tree with a single small leaf is stored inside the head. All other pages are ordinary keys in a
// hidden database, so checkpoints, syncs and backups need not know about collections.
//
//   "cart" ─▶ head: id, roots ─▶ id·3 inner ─┬▶ id·4 leaf ─▶ id·6 a large value
//                                            └▶ id·5 leaf
//
// Page 0 belongs to no tree. If it has an expiry, it is a *timer*: its value is the key of a hash,
// and it expires together with the hash's earliest field. If it has no expiry, it is an *orphan*:
// the head was deleted, and the orphan's value lists the subtrees still to be freed, as varints.
//
// A head is encoded as a tuple, which a later version may extend by an added field (base/tuple.h).
// No command reads, changes, replaces or deletes a head with unknown fields. Expiry, eviction and a
// flush still remove it, so a later version must keep the meaning of `id`, `page_bytes` and the
// roots.
//
// Pure. Lifetime: a decoded Head points into the encoded bytes.
// Invariant: every page except page 0 is reachable from exactly one head or orphan.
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
  // The page numbers 1 and 2 are reserved for the leaves that are stored inside the head.
  static constexpr uint64_t kFirstPage = 3;

  struct Root {
    uint64_t count = 0;  // The number of elements in the tree.
    uint64_t page = 0;   // The root's page number, or 0 if `leaf` holds the whole tree.
    std::string_view leaf = {};
  };

  // Decoding never fails. An unknown format sets `known` to false.
  static Head Decode(std::string_view bytes);
  static uint64_t DecodeId(std::string_view bytes) { return TupleReader(bytes).Unsigned(); }
  void EncodeTo(ByteBuffer& bytes) const;
  // Returns the value of the orphan to store when this head is deleted.
  std::string Orphan() const;

  // The collection's random id, or 0 if it has no pages. If the id is 0, the next three fields are
  // not stored.
  uint64_t id = 0;
  uint64_t next_page = kFirstPage;
  uint64_t page_bytes = 0;  // The total size of all pages except page 0.
  WallTime due = {};        // When the timer expires, or zero if there is no timer.
  uint64_t salt = 0;        // The hash seed of a tree in hash order. Set at the tree's first split.
  std::string_view metadata = {};
  std::array<Root, 2> roots = {};
  // False if the encoding had fields that this version does not know. EncodeTo() would drop them.
  bool known = true;
};

class PageKey {
 public:
  PageKey(uint64_t id, uint64_t number)
      : size_(static_cast<size_t>(StoreVarint(number, bytes_ + kCollectionIdBytes) - bytes_)) {
    StoreLittleEndian<kCollectionIdBytes>(id, bytes_);
  }
  operator std::string_view() const { return {bytes_, size_}; }

 private:
  char bytes_[kCollectionIdBytes + kVarintBytesMax];
  size_t size_;
};

// Returns the collection's id if `key` is the key of a page 0. Returns 0 for any other page.
uint64_t IdOfPageZero(std::string_view key);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_HEAD_H_
