// EntryId, the id of a stream's entry, and an encoding of numbers as tree keys that sort
// numerically.
//
// In a key, a number is big-endian, and begins with a one bit for each byte after its first, as in
// UTF-8. So an id from the clock takes seven or eight bytes.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_STREAM_ENTRY_ID_H_
#define VIGIL_ENGINE_TYPES_STREAM_ENTRY_ID_H_

#include <bit>
#include <compare>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "engine/base/bytes.h"
#include "engine/base/coding.h"

namespace vigil::engine {

inline std::string NumericKey(std::initializer_list<uint64_t> numbers) {
  std::string key;
  for (const uint64_t number : numbers) {
    size_t more = 0;
    while (more < 8 && number >> (7 * (more + 1)) != 0) ++more;
    char bytes[9] = {};
    StoreBigEndian64(number, bytes + 1);
    bytes[8 - more] |= static_cast<char>(0xff00 >> more);
    key.append(bytes + 8 - more, more + 1);
  }
  return key;
}

inline uint64_t TakeKeyNumber(std::string_view& key) {
  if (key.empty()) return 0;
  const auto first = static_cast<uint8_t>(key[0]);
  const auto more = static_cast<size_t>(std::countl_one(first));
  const std::string_view tail = key.substr(1, more);
  uint64_t number = first & (0xffu >> more);
  for (const char byte : tail) number = number << 8 | static_cast<uint8_t>(byte);
  key.remove_prefix(1 + tail.size());
  return number;
}

struct EntryId {
  static constexpr EntryId Max() { return {UINT64_MAX, UINT64_MAX}; }
  static EntryId Read(TupleReader& in) { return {in.Unsigned(), in.Unsigned()}; }

  // Decodes a key. Never fails: malformed bytes give an arbitrary id.
  static EntryId OfKey(std::string_view key) { return {TakeKeyNumber(key), TakeKeyNumber(key)}; }

  void WriteTo(TupleWriter<>& out) const { out.Add(ms, sequence); }
  std::string Key() const { return NumericKey({ms, sequence}); }
  // Returns a key that sorts after Key(), and before the key of the next id.
  std::string KeyAfter() const { return Key() + '\0'; }
  internal::SmallBuffer<48> Text() const {
    const absl::AlphaNum left(ms), right(sequence);
    internal::SmallBuffer<48> text(std::string_view(left.data(), left.size()));
    text.append("-");
    text.append({right.data(), right.size()});
    return text;
  }
  // Returns the next id. Max() wraps around to 0-0.
  EntryId Next() const { return {ms + (sequence == UINT64_MAX), sequence + 1}; }

  friend auto operator<=>(const EntryId&, const EntryId&) = default;

  uint64_t ms = 0;
  uint64_t sequence = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_STREAM_ENTRY_ID_H_
