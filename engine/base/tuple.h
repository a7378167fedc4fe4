// A tuple is the byte encoding of a command's arguments or result. The bytes do not describe their
// types, so the writer and the reader must agree on the order and the types of the values.
//
//   integer, bool, enum   a zigzag varint
//   time, duration        integer milliseconds, rounded up; infinite is INT64_MAX or INT64_MIN
//   double                8 bytes, little-endian
//   string                its size, its bytes
//   optional              false; or true, and the value
//   list                  true before each item, false at the end
//   pair, struct          its members
//
// A struct becomes encodable by listing its members:
//
//   static auto Members(auto& self) { return std::tie(self.member, self.score); }
//
// The public API must not expose an encoding, so a public struct uses a free function instead:
//
//   auto TupleMembers(MaybeConst<GeoBox> auto& s) { return std::tie(s.width, s.height); }
//
// Reading never fails. Past the end of the input, values read as zero or empty, and the members of
// a struct keep their values. So any bytes from the network decode to some arguments.
//
// There is one way to add a field to a tuple or to a struct, wherever that struct is used:
//
//   return std::tuple(std::tie(self.member, self.score), Added{7, self.colour});
//
// An added field is written only if it is not zero or empty, so all old values keep their bytes.
// It is written as kAddedMark, its number, and its value as a string. A reader skips the added
// fields that it does not know, and read_all() then returns false. Code that executes or rewrites a
// tuple must refuse the tuple unless read_all() is true. Code that only reports a result need not
// check.
#ifndef VIGIL_ENGINE_BASE_TUPLE_H_
#define VIGIL_ENGINE_BASE_TUPLE_H_

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "absl/time/time.h"
#include "engine/base/bytes.h"

namespace vigil {

template <typename S, typename Struct>
concept MaybeConst = std::same_as<std::remove_const_t<S>, Struct>;

}  // namespace vigil

namespace vigil::internal {

static_assert(std::endian::native == std::endian::little);

template <typename T>
auto TupleMembers(T& value) -> decltype(T::Members(value)) {
  return T::Members(value);
}

// The prefix of an added field. No other value starts with these ten bytes, because they are too
// long for a varint, and are a NaN as a double.
inline constexpr std::string_view kAddedMark = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";

// A field that older tuples lack. No two added fields of the library have the same `number`, and a
// number is never used again. REQUIRES: the default of the field is `T{}`.
template <typename T>
struct Added {
  uint64_t number;
  T& value;
};
template <typename T>
Added(uint64_t, T&) -> Added<T>;

// `Out` is ByteBuffer or std::string.
template <typename Out = ByteBuffer>
class TupleWriter {
 public:
  // The writer appends to `out`, and stops once `out` is longer than `bytes_max`.
  explicit TupleWriter(Out& out, size_t bytes_max = SIZE_MAX) : out_(out), bytes_max_(bytes_max) {}

  template <typename... Values>
  void Add(const Values&... values) {
    if (bytes_max_ == SIZE_MAX || !full()) (Append(values), ...);
  }
  // Item() appends one item of a list. End() terminates the list.
  template <typename... Values>
  void Item(const Values&... values) {
    Add(true, values...);
  }
  void End() { Add(false); }

  size_t size() const { return out_.size(); }
  size_t bytes_max() const { return bytes_max_; }
  // Returns true if the size limit was exceeded. The writer then ignores further values, and the
  // caller must discard the tuple.
  bool full() const { return out_.size() > bytes_max_; }

 private:
  template <typename T>
  void Append(const Added<T>& field) {
    if (field.value == T{}) return;
    std::string bytes;
    TupleWriter<std::string>(bytes).Add(field.value);
    out_.append(kAddedMark);
    AppendVarint(field.number, out_);
    Append(bytes);
  }
  template <typename T>
  void Append(const T& value) {
    if constexpr (std::is_same_v<T, double>) {
      out_.append({reinterpret_cast<const char*>(&value), sizeof value});
    } else if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
      AppendVarint(ZigZag(static_cast<int64_t>(value)), out_);
    } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      const std::string_view bytes = value;
      AppendPrefixed(bytes.size(), bytes, out_);
    } else if constexpr (std::is_base_of_v<absl::Duration, T>) {
      const int64_t ms = absl::ToInt64Milliseconds(value);
      Append(ms + (ms != INT64_MAX && absl::Milliseconds(ms) < value));
    } else if constexpr (std::is_same_v<T, absl::Time>) {
      Append(value - absl::UnixEpoch());
    } else if constexpr (requires { TupleMembers(value); }) {
      Append(TupleMembers(value));
    } else if constexpr (requires { value.has_value(); }) {
      Append(value.has_value());
      if (value) Append(*value);
    } else if constexpr (requires { value.begin(); }) {
      for (const auto& item : value) {
        Append(true);
        Append(item);
      }
      Append(false);
    } else {
      std::apply([this](const auto&... each) { (this->Append(each), ...); }, value);
    }
  }

  Out& out_;
  const size_t bytes_max_;
};

// Decodes a tuple. A copy of a reader continues independently from the same offset.
// Lifetime: the input must outlive the reader and the views that the reader returns.
class TupleReader {
 public:
  explicit TupleReader(std::string_view bytes) : rest_(bytes) {}

  int64_t Integer() { return UnZigZag(Varint()); }
  uint64_t Unsigned() { return static_cast<uint64_t>(Integer()); }
  bool Bool() { return Varint() != 0; }
  // Reads the flag that says whether a list has another item, or whether an optional has a value.
  bool More() { return Bool(); }
  double Real() {
    if (rest_.starts_with(kAddedMark)) [[unlikely]] {
      skipped_ = true;
      rest_.remove_prefix(BytesOfAddedFields(rest_));
    }
    double value = 0;
    if (const std::string_view bits = Bytes(8); bits.size() == 8)
      bits.copy(reinterpret_cast<char*>(&value), 8);
    return value;
  }
  std::string_view String() { return Bytes(Varint()); }

  template <typename T>
  T Read() {
    T value{};
    Read(value);
    return value;
  }
  template <typename T>
  void Read(T& value) {
    if constexpr (std::is_same_v<T, double>) {
      value = Real();
    } else if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
      value = static_cast<T>(Integer());
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      value = T(String());
    } else if constexpr (std::is_same_v<T, std::optional<std::string>>) {
      if (More()) value.emplace(String());
    } else if constexpr (std::is_same_v<T, absl::Duration>) {
      const int64_t ms = Integer();
      value = ms == INT64_MAX   ? absl::InfiniteDuration()
              : ms == INT64_MIN ? -absl::InfiniteDuration()
                                : absl::Milliseconds(ms);
    } else if constexpr (std::is_same_v<T, absl::Time>) {
      value = absl::UnixEpoch() + Read<absl::Duration>();
    } else if constexpr (requires { TupleMembers(value); }) {
      auto members = TupleMembers(value);
      Read(members);
    } else if constexpr (requires { value.has_value(); }) {
      if (More()) Read(value.emplace());
    } else if constexpr (requires { value.begin(); }) {
      while (More()) value.push_back(Read<typename T::value_type>());
    } else {
      std::apply([this](auto&... each) { ((done() ? void() : this->Read(each)), ...); }, value);
    }
  }

  template <typename T>
  void Read(Added<T>& field) {
    TupleReader in(AddedField(field.number));
    field.value = in.Read<T>();
    skipped_ |= !in.read_all();
  }
  // Returns the encoded value of the added field `number`, or an empty view if the field is absent.
  std::string_view AddedField(uint64_t number) {
    std::string_view rest = rest_;
    for (bool is_first = true;; is_first = false) {
      const auto field = TakeAddedField(rest);
      if (!field) return {};
      if (field->first != number) continue;
      skipped_ |= !is_first;
      rest_ = rest;
      return field->second;
    }
  }

  bool done() const { return rest_.empty(); }
  // Returns true if the reader has consumed all input without skipping anything.
  bool read_all() const { return done() && !skipped_; }
  std::string_view rest() const { return rest_; }

 private:
  [[gnu::always_inline]] uint64_t Varint() {
    uint64_t value = 0;
    if (done() || TakeVarint(rest_, value)) return value;
    skipped_ = true;
    const auto [behind, bytes] = VarintBehindAddedFields(rest_);
    rest_.remove_prefix(bytes);
    return behind;
  }
  std::string_view Bytes(uint64_t size) {
    const std::string_view bytes(rest_.data(), std::min(size, rest_.size()));
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

  // Removes an added field from the front of `in`, and returns its number and its tuple.
  static std::optional<std::pair<uint64_t, std::string_view>> TakeAddedField(std::string_view& in) {
    if (!in.starts_with(kAddedMark)) return std::nullopt;
    std::string_view rest = in.substr(kAddedMark.size());
    uint64_t number = 0, size = 0;
    if (!TakeVarint(rest, number) || !TakeVarint(rest, size) || size > rest.size())
      return std::nullopt;
    in = rest.substr(size);
    return std::pair(number, rest.substr(0, size));
  }
  // The next two functions are static because they are not inlined. Passing `this` to them would
  // keep the compiler from holding a reader's fields in registers.
  [[gnu::noinline, gnu::cold]] static size_t BytesOfAddedFields(std::string_view in) {
    const size_t size = in.size();
    while (TakeAddedField(in)) continue;
    return size - in.size();
  }
  // Skips added fields, and returns the following varint and the offset of its end. Returns {0,
  // in.size()} if no valid varint follows.
  [[gnu::noinline, gnu::cold]] static std::pair<uint64_t, size_t> VarintBehindAddedFields(
      std::string_view in) {
    std::string_view rest = in.substr(BytesOfAddedFields(in));
    uint64_t value = 0;
    if (!TakeVarint(rest, value)) return {0, in.size()};
    return {value, in.size() - rest.size()};
  }

  std::string_view rest_;
  bool skipped_ = false;  // True if an added field or a malformed varint was skipped.
};

}  // namespace vigil::internal

#endif  // VIGIL_ENGINE_BASE_TUPLE_H_
