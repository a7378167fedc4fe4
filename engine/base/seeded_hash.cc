#include "engine/base/seeded_hash.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "engine/base/random.h"

#define XXH_INLINE_ALL
#include "xxhash.h"

namespace vigil {

size_t SeededHash::operator()(std::string_view bytes) const {
  static const auto secret = [] {
    std::array<uint64_t, XXH3_SECRET_SIZE_MIN / sizeof(uint64_t)> words;
    std::ranges::generate(words, RandomFromSystem);
    return words;
  }();
  return XXH3_64bits_withSecret(bytes.data(), bytes.size(), secret.data(), sizeof secret);
}

}  // namespace vigil
