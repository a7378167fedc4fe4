// Lets the simulated applications read their caches through shared objects, as a
// Cache<std::shared_ptr<const std::string>> does.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_SHARED_STRINGS_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_SHARED_STRINGS_H_

#include <memory>
#include <string>

#include "vigil/cache_codec.h"

namespace vigil::simulation {

inline constexpr internal::ObjectDecoder kSharedStrings =
    internal::CacheCodec<std::shared_ptr<const std::string>, StringCodec>::object_decoder();

// Returns the value that a read has found, with or without kSharedStrings.
inline const std::string& TextOf(const internal::FoundValue& value) {
  return value.object ? *static_cast<const std::string*>(value.object.get()) : value.bytes;
}

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_SHARED_STRINGS_H_
