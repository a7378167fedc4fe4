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
  uint64_t version = 0;  // The index of the record that last changed the key.
  WallTime expires_at;   // Zero if the key never expires.
  ValueType type = ValueType::kString;
};

// The state of a key as a write sees it. `value` points to bytes that are owned elsewhere.
struct KeyState {
  bool exists = false;
  std::string_view value;
  uint64_t version = 0;
  WallTime expires_at;
  ValueType type = ValueType::kString;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_ENTRY_H_
