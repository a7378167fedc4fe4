// Stream: a collection as a log of entries. Tree 0 maps ids to fields; tree 1 belongs to the
// consumer groups (consumer_group.h).
//
// Entries tend to have the same field names. So the metadata stores the names of the first entry
// that was added to the empty stream. The nth field of an entry omits its name if that equals the
// nth stored name:
//
//   field   | varint: 2 * size of the value + has a name | value | name, as in a tuple |
//
// Pure. Lifetime: a view of its Collection. Use one at a time for a key.
// Invariant: no entry is above `last_id`.
#ifndef VIGIL_ENGINE_TYPES_STREAM_STREAM_H_
#define VIGIL_ENGINE_TYPES_STREAM_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/types/invocation.h"
#include "engine/types/stream/entry_id.h"

namespace vigil::engine {

class Stream {
 public:
  // Return nullopt if the rule has failed. OpenExisting also fails if the key does not exist.
  static std::optional<Stream> Open(Invocation& op, size_t which = 0);
  static std::optional<Stream> OpenExisting(Invocation& op);

  Collection& collection() const { return collection_; }
  std::string_view key() const { return key_; }
  Tree entries() const { return collection_.tree(0, TreeOrder::kKey); }
  Tree groups() const { return collection_.tree(1, TreeOrder::kKey); }

  // Returns the id at `rank`, or 0-0 if `rank` is out of range.
  EntryId IdAt(uint64_t rank) const { return EntryId::OfKey(entries().At(rank).key); }
  // Visits at most `count` entries after `id`.
  void VisitAfter(EntryId id, uint64_t count, Tree::Visitor visit) const;
  // Writes an entry to `out`, as its id and a list of (name, value). Returns false if `out` is
  // full.
  bool WriteEntry(const Element& entry, TupleWriter<>& out) const;

  // `fields` is a list of (name, value). REQUIRES: id > last_id.
  void Append(EntryId id, TupleReader fields);
  bool Erase(EntryId id);
  void EraseOldest(uint64_t count);

  // Whether Erase may have left a gap among the entries, at `id` or later.
  bool HasGapFrom(EntryId id) const;
  // Returns how many entries were ever added up to `id`. As in Redis, the number is known only at
  // the two ends of the stream, and is nullopt elsewhere.
  std::optional<uint64_t> AddedUpTo(EntryId id) const;

  // Returns an unused number for a group or a consumer. It is never 0.
  uint64_t NewNumber();
  // Stores the data members below in the collection's metadata. Returns true if they have changed.
  bool Save();

  EntryId last_id;
  uint64_t entries_added = 0;
  EntryId max_deleted_id;

 private:
  Stream(Collection& collection, std::string_view key);

  Collection& collection_;
  std::string_view key_;
  uint64_t last_number_ = 0;
  std::string_view shared_names_;
};

// Adapts a function to a rule that opens the command's first key as a stream.
template <void (*rule)(Invocation&, Stream&)>
void OnStream(Invocation& op) {
  if (auto stream = Stream::Open(op)) rule(op, *stream);
}

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_STREAM_STREAM_H_
