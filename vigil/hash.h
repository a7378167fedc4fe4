// HashHandle: a map from fields to values, under one key. See handle.h for what holds for
// all handles.
#ifndef VIGIL_HASH_H_
#define VIGIL_HASH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "vigil/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

template <typename Target = WriteCommands>
class HashHandle : public Handle<Target> {
 public:
  using Handle<Target>::Handle;

  // Returns how many of the fields are new (HSET).
  WriteOf<Target, uint64_t> SetMany(
      absl::Span<const std::pair<std::string_view, std::string_view>> fields,
      const AckOptions& options = {}) const {
    return this->Write("hash.set", options, fields);
  }
  // nullopt: there is no such field (HGET).
  ReadOf<Target, std::optional<std::string>> Get(std::string_view field) const {
    return this->Read("hash.get", field);
  }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_HASH_H_
