// Entry: the value, version and expiry of one key, copied out of the store.
#ifndef VIGIL_ENGINE_RECORD_ENTRY_H_
#define VIGIL_ENGINE_RECORD_ENTRY_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/concurrency/clock.h"
#include "vigil/operation.h"

namespace vigil::engine {

struct Entry {
  std::string value;
  uint64_t version = 0;  // index of the record that last changed it
  WallTime expires_at;   // zero: never
  ValueType type = ValueType::kString;
};

// A key as a write finds it. It does not own its value.
struct KeyState {
  bool exists = false;
  std::string_view value;
  uint64_t version = 0;
  WallTime expires_at;
  ValueType type = ValueType::kString;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_ENTRY_H_
