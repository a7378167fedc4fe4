// ElementEffect is the value of a kElement effect. A subscriber cannot interpret patches of pages,
// so each write to a collection also logs which elements it changed. These effects change no stored
// data. In a record they come before the changes of keys, in the order of the writes.
//
// Pure. Lifetime: an ElementEffect does not own the bytes that its views point to.
#ifndef VIGIL_ENGINE_RECORD_ELEMENT_EFFECT_H_
#define VIGIL_ENGINE_RECORD_ELEMENT_EFFECT_H_

#include <cstdint>
#include <string_view>

#include "engine/base/coding.h"
#include "vigil/change.h"

namespace vigil::engine {

// The members have the same meaning as in ElementChange, except for these kinds:
//   kPut in a stream  `value` is a list (tuple.h) of pairs of strings
//   kFieldExpiry      `rank` is the time in Unix milliseconds; 0: never
struct ElementEffect {
  using Kind = ElementChange::Kind;
  static constexpr Kind kLastKind = Kind::kGroup;

  Kind kind = Kind::kPut;
  std::string_view name = {};
  std::string_view value = {};
  uint64_t rank = 0;
  uint64_t count = 0;
  double score = 0;

  template <typename Out>
  void EncodeTo(Out& out) const {
    TupleWriter tuple(out);
    tuple.Add(kind, name, value, rank, count);
    if (score != 0) tuple.Add(score);
  }
  // A kind that only a newer version knows is decoded as kReplaced.
  static ElementEffect Decode(std::string_view bytes) {
    TupleReader in(bytes);
    const uint64_t number = in.Unsigned();
    if (number > static_cast<uint64_t>(kLastKind)) return {Kind::kReplaced};
    return {static_cast<Kind>(number),
            in.String(),
            in.String(),
            in.Unsigned(),
            in.Unsigned(),
            in.Real()};
  }
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_ELEMENT_EFFECT_H_
