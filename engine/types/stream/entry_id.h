// EntryId: the id of a stream's entry; and keys of trees that sort by numbers.
//
// In a key, a number is big-endian, and begins with a one bit for each byte after its first,
// as in UTF-8. So an id from the clock takes seven or eight bytes.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_STREAM_ENTRY_ID_H_
#define VIGIL_ENGINE_TYPES_STREAM_ENTRY_ID_H_

#include <compare>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "engine/base/coding.h"

namespace vigil::engine {

std::string NumericKey(std::initializer_list<uint64_t> numbers);

struct EntryId {
  static constexpr EntryId Max() { return {UINT64_MAX, UINT64_MAX}; }
  static EntryId Read(TupleReader& in) {
    return {in.Unsigned(), in.Unsigned()};
  }
  // Any bytes are some id.
  static EntryId OfKey(std::string_view key);

  void WriteTo(TupleWriter<>& out) const { out.Add(ms, sequence); }
  std::string Key() const { return NumericKey({ms, sequence}); }
  // Above Key(), and below that of the next id.
  std::string KeyAfter() const { return Key() + '\0'; }
  std::string Text() const;
  // After Max() comes 0-0.
  EntryId Next() const { return {ms + (sequence == UINT64_MAX), sequence + 1}; }

  friend auto operator<=>(const EntryId&, const EntryId&) = default;

  uint64_t ms = 0;
  uint64_t sequence = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_STREAM_ENTRY_ID_H_
