// SeededHash: the hash of a table whose keys outsiders can choose. std::hash has no secret, so they
// could make all keys collide. The order of such a table differs between processes.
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
