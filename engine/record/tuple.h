// Tuples: the arguments and results of operations, as bytes. Writer and reader agree on
// the order and the types; the bytes do not tell them.
//
//   integer, bool, enum   a zigzag varint
//   double                8 bytes
//   string                its size, its bytes
//   optional              false; or true, and the value
//   list                  true before each item, false at the end
//
// Reading never fails: beyond the end everything is zero or empty. So any bytes from
// the network are some arguments, and trailing zeros need not be written.
//
// Pure.
#ifndef VIGIL_ENGINE_RECORD_TUPLE_H_
#define VIGIL_ENGINE_RECORD_TUPLE_H_

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "engine/base/coding.h"

namespace vigil::engine {

class TupleWriter {
 public:
  // Appends to `out`, until that is longer than `bytes_max`.
  explicit TupleWriter(std::string& out, size_t bytes_max = SIZE_MAX)
      : out_(out), bytes_max_(bytes_max) {}

  template <typename... Values>
  void Add(const Values&... values) {
    if (!full()) (Append(values), ...);
  }
  // One item of a list, and the end of the list.
  template <typename... Values>
  void Item(const Values&... values) {
    Add(true, values...);
  }
  void End() { Add(false); }

  size_t size() const { return out_.size(); }
  // Nothing more is written, and the tuple must be discarded.
  bool full() const { return out_.size() > bytes_max_; }

 private:
  template <typename T>
  void Append(const T& value) {
    if constexpr (std::is_floating_point_v<T>) {
      AppendFixed64(std::bit_cast<uint64_t>(value), out_);
    } else if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
      AppendVarint(ZigZag(static_cast<int64_t>(value)), out_);
    } else {
      const std::string_view bytes = value;
      AppendVarint(bytes.size(), out_);
      out_.append(bytes);
    }
  }
  template <typename T>
  void Append(const std::optional<T>& value) {
    Append(value.has_value());
    if (value) Append(*value);
  }

  std::string& out_;
  const size_t bytes_max_;
};

// A copy reads the same again. Lifetime: the bytes outlive it and its strings.
class TupleReader {
 public:
  explicit TupleReader(std::string_view bytes) : rest_(bytes) {}

  int64_t Integer() { return UnZigZag(Varint()); }
  uint64_t Unsigned() { return static_cast<uint64_t>(Integer()); }
  bool Bool() { return Varint() != 0; }
  // Whether a list has another item, or an optional its value.
  bool More() { return Bool(); }
  double Real() {
    const std::string_view bits = Bytes(8);
    return bits.size() < 8
               ? 0
               : std::bit_cast<double>(LoadLittleEndian<8>(bits.data()));
  }
  std::string_view String() { return Bytes(Varint()); }

  std::string_view rest() const { return rest_; }

 private:
  uint64_t Varint() {
    uint64_t value = 0;
    if (TakeVarint(rest_, value)) return value;
    rest_.remove_prefix(rest_.size());
    return 0;
  }
  std::string_view Bytes(uint64_t size) {
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

  std::string_view rest_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_TUPLE_H_
