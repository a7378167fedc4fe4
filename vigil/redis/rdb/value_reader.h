// ValueReader: reads the value of one key, in any encoding, and cuts it into pieces. Pure.
//
// Errors: those of the data and of the visitor go to the Input.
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

// To a store, an expiry of 0 would mean none.
inline absl::Time ExpiryAt(uint64_t unix_ms) {
  const auto ms = static_cast<int64_t>(unix_ms);
  return absl::FromUnixMillis(ms > 0 ? ms : 1);
}

class ValueReader {
 public:
  static constexpr size_t kPieceElementsMax = 256;

  ValueReader(Input& in, Key key, const SizeLimits& limits, Visitor& visitor);

  // Returns whether the visitor got a whole value. As in Redis, an empty collection is none.
  bool Read(Encoding encoding, int version);

  // --- For the reader of streams.
  void Emit(const Piece& piece);
  // If a string, or an element, of this size is too large, the rest of the value is only skipped.
  bool Admit(size_t bytes);
  bool AdmitElement(size_t bytes);
  // The data are damaged if the value has a part of this name already. To bound the memory,
  // only the first few hundred thousand are remembered. KeyBuilder counts the others.
  void RequireNew(const std::string& name);
  // Reads a packed sequence, and calls `read` with it until it has no more items.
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
  Elements elements_;  // of the next piece
  size_t element_bytes_ = 0;
  std::unordered_set<std::string, SeededHash> names_;
  size_t name_bytes_ = 0;
  bool emitted_ = false;
  std::string unsupported_;  // the reason, if it is
};

// In stream_reader.cc.
void ReadStream(Input& in, Encoding encoding, ValueReader& value);

}  // namespace vigil::redis::rdb

#endif  // VIGIL_REDIS_RDB_VALUE_READER_H_
