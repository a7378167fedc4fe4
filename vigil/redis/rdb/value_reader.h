// ValueReader: reads the value of one key, in any encoding, and splits it into bounded chunks (see
// Piece).
//
// Errors: both corrupt data and the visitor's errors are recorded in the Input's status.
#ifndef VIGIL_REDIS_RDB_VALUE_READER_H_
#define VIGIL_REDIS_RDB_VALUE_READER_H_

#include <cstdint>
#include <string>
#include <unordered_set>

#include "engine/base/seeded_hash.h"
#include "vigil/redis/rdb/format.h"
#include "vigil/redis/rdb/input.h"
#include "vigil/redis/rdb/packed.h"
#include "vigil/redis/rdb/piece.h"

namespace vigil::redis::rdb {

// Converts an RDB expiry. The result is at least 1 ms, because a store treats 0 as "no expiry".
inline absl::Time ExpiryAt(uint64_t unix_ms) {
  const auto ms = static_cast<int64_t>(unix_ms);
  return absl::FromUnixMillis(ms > 0 ? ms : 1);
}

class ValueReader {
 public:
  static constexpr size_t kPieceElementsMax = 256;

  ValueReader(Input& in, Key key, const SizeLimits& limits, Visitor& visitor);

  // Returns true if the visitor received a complete value. As in Redis, an empty collection does
  // not count as a value.
  bool Read(Encoding encoding, int version);

  // --- Used by ReadStream().
  void Emit(const Piece& piece);
  // Admit() checks the size of a string against the store's limits, and AdmitElement() the size of
  // an element. An excessive size marks the key as unsupported. From then on both return false, and
  // the rest of the value is skipped.
  bool Admit(size_t bytes);
  bool AdmitElement(size_t name_bytes, size_t value_bytes, size_t overhead = 0);
  // Reports corrupt data if the value already has an element called `name`. To bound memory, only
  // the first few hundred thousand names are remembered. KeyBuilder detects later duplicates by
  // checking the collection's size.
  void RequireNew(const std::string& name);
  // Reads a packed sequence, and calls read(unpacker) repeatedly until no items remain.
  void Unpack(Packing packing, const auto& read) {
    const std::string bytes = in_.String();
    if (!Admit(0)) return;
    Unpacker items(packing, bytes);
    while (items.more() && in_.ok()) read(items);
    in_.Require(!items.failed(), "a packed collection is malformed");
  }

 private:
  void ReadValue(Encoding encoding);
  void FailAsUnknown(Encoding encoding);
  void ReadPlain(ValueType type, Encoding encoding);
  void ReadPacked(ValueType type, Packing packing, bool with_expiries = false);
  void ReadListNode();
  double ReadTextScore();
  void SkipArray();
  void Add(PieceElement element);
  void EmitElements();

  Input& in_;
  Key key_;
  const SizeLimits& limits_;
  Visitor& visitor_;
  Elements elements_;  // The elements collected for the next chunk.
  size_t element_bytes_ = 0;
  std::unordered_set<std::string, SeededHash> names_;
  size_t name_bytes_ = 0;
  bool emitted_ = false;
  std::string unsupported_;  // Why the key is unsupported. Empty if it is supported.
};

// Reads the value of a stream. Defined in stream_reader.cc.
void ReadStream(Input& in, Encoding encoding, ValueReader& value);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_VALUE_READER_H_
