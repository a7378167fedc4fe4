// Tuples: the arguments and results of commands, as bytes. Writer and
// reader agree on the order and the types; the bytes do not tell them.
//
//   integer, bool, enum   a zigzag varint
//   time, duration        likewise: milliseconds, rounded up; infinite is an end of int64_t
//   double                8 bytes, little-endian
//   string                its size, its bytes
//   optional              false; or true, and the value
//   list                  true before each item, false at the end
//   pair, struct          its members
//
// A struct takes part by naming its members:
//
//   static auto Members(auto& self) { return std::tie(self.member, self.score); }
//
// The API must not show an encoding. So for one of its structs that is a function beside it:
//
//   auto TupleMembers(MaybeConst<GeoBox> auto& s) { return std::tie(s.width, s.height); }
//
// Reading never fails: beyond the end everything is zero or empty, and the members of a
// struct keep their values. So any bytes from the network are some arguments.
//
// There is one way to add a field to a tuple or to a struct, wherever that struct is used:
//
//   return std::tuple(std::tie(self.member, self.score), Added{7, self.colour});
//
// An added field is written only if it is not zero or empty, so all old values keep their bytes.
// It is written as kAddedMark, its number, and its value as a string. A reader skips the added
// fields that it does not know, and read_all() then returns false. Whoever executes or rewrites
// a tuple must ask read_all(), and refuse the tuple otherwise. Whoever only reports a result
// need not ask.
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

// Ten bytes that begin no other value: they are too long for a varint, and a NaN as a double.
inline constexpr std::string_view kAddedMark = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff";

// A field that was added after version 0.4. No two added fields of the library have the same
// `number`, and a number is never used again. REQUIRES: the default of the field is `T{}`.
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
  // Appends to `out`, until that is longer than `bytes_max`.
  explicit TupleWriter(Out& out, size_t bytes_max = SIZE_MAX) : out_(out), bytes_max_(bytes_max) {}

  template <typename... Values>
  void Add(const Values&... values) {
    if (bytes_max_ == SIZE_MAX || !full()) (Append(values), ...);
  }
  // One item of a list, and the end of the list.
  template <typename... Values>
  void Item(const Values&... values) {
    Add(true, values...);
  }
  void End() { Add(false); }

  size_t size() const { return out_.size(); }
  size_t bytes_max() const { return bytes_max_; }
  // Nothing more is written, and the tuple must be discarded.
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

// A copy reads the same again. Lifetime: the bytes outlive it and its views.
class TupleReader {
 public:
  explicit TupleReader(std::string_view bytes) : rest_(bytes) {}

  int64_t Integer() { return UnZigZag(Varint()); }
  uint64_t Unsigned() { return static_cast<uint64_t>(Integer()); }
  bool Bool() { return Varint() != 0; }
  // Whether a list has another item, or an optional its value.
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
  // Returns the tuple of the added field `number`, which is empty if the field is not here.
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
  // Whether the reader is done, and has skipped nothing on its way.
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
  // The next two are static, so that a reader can stay in registers.
  [[gnu::noinline, gnu::cold]] static size_t BytesOfAddedFields(std::string_view in) {
    const size_t size = in.size();
    while (TakeAddedField(in)) continue;
    return size - in.size();
  }
  // Returns the varint, and where it ends. Without one, returns 0 and the end of `in`.
  [[gnu::noinline, gnu::cold]] static std::pair<uint64_t, size_t> VarintBehindAddedFields(
      std::string_view in) {
    std::string_view rest = in.substr(BytesOfAddedFields(in));
    uint64_t value = 0;
    if (!TakeVarint(rest, value)) return {0, in.size()};
    return {value, in.size() - rest.size()};
  }

  std::string_view rest_;
  bool skipped_ = false;  // an added field, or bytes that are no varint
};

}  // namespace vigil::internal

#endif  // VIGIL_ENGINE_BASE_TUPLE_H_
