// SeededHash is a hash function for tables whose keys an attacker can choose. std::hash has no
// secret seed, so the attacker could make all keys collide. The iteration order of a table that
// uses SeededHash differs between processes.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_BASE_SEEDED_HASH_H_
#define VIGIL_ENGINE_BASE_SEEDED_HASH_H_

#include <cstddef>
#include <string_view>

namespace vigil {

struct SeededHash {
  size_t operator()(std::string_view bytes) const;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_SEEDED_HASH_H_
