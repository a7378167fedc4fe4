// Damages the memory of a node, as a bad chip would.
#ifndef VIGIL_TESTS_SUPPORT_DAMAGE_H_
#define VIGIL_TESTS_SUPPORT_DAMAGE_H_

#include <cstddef>
#include <string_view>

#include "engine/engine.h"
#include "vigil/node.h"

namespace vigil {

// Flips one bit of the first byte of a string, under the lock of its shard.
inline void FlipBit(const engine::Engine& engine, std::string_view key, int bit = 0,
                    int database = 0) {
  engine.VisitMany({key}, database, [bit](size_t, const auto& entry) {
    const_cast<char&>(entry.value[0]) ^= static_cast<char>(1 << bit);
  });
}

// Likewise. REQUIRES: the value is above 2 KiB, so that readers share it with the node.
inline void FlipBit(const Node& node, std::string_view key, int bit = 0) {
  const_cast<char&>(node.GetPinned(key).value().data()[0]) ^= static_cast<char>(1 << bit);
}

}  // namespace vigil

#endif  // VIGIL_TESTS_SUPPORT_DAMAGE_H_
