// ValueType: what the value of a key is. Every type but kString is a collection, and
// its value a Head (tree/head.h).
#ifndef VIGIL_ENGINE_RECORD_VALUE_TYPE_H_
#define VIGIL_ENGINE_RECORD_VALUE_TYPE_H_

#include <cstdint>

namespace vigil::engine {

// The numbers are stored, in three bits, and are those of vigil::ValueType.
enum class ValueType : uint8_t {
  kString,
  kList,
  kSet,
  kSortedSet,
  kHash,
  kStream
};
inline constexpr ValueType kLastValueType = ValueType::kStream;

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_VALUE_TYPE_H_
