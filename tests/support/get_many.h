// Engine::VisitMany, with copies that a test can look at afterwards.
#ifndef VIGIL_TESTS_SUPPORT_GET_MANY_H_
#define VIGIL_TESTS_SUPPORT_GET_MANY_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/types/span.h"
#include "engine/engine.h"

namespace vigil::engine {

// One answer per key, all from the same moment.
inline std::vector<std::optional<Entry>> GetMany(const Engine& engine,
                                                 absl::Span<const std::string_view> keys,
                                                 int database = 0) {
  std::vector<std::optional<Entry>> entries(keys.size());
  engine.VisitMany(keys, database, [&](size_t i, const EntryView& entry) {
    entries[i] = {std::string(entry.value), entry.version, entry.expires_at};
  });
  return entries;
}

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_GET_MANY_H_
