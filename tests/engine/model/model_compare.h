// ModelCompare: reads the data of an engine in every possible way and compares it with the model.
#ifndef VIGIL_TESTS_ENGINE_MODEL_MODEL_COMPARE_H_
#define VIGIL_TESTS_ENGINE_MODEL_MODEL_COMPARE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "engine/engine.h"
#include "tests/engine/model/model_store.h"

namespace vigil::engine {

// All functions return a description of the first difference, or an empty string.

// Compares every key, value, version and expiry of every database, through ForEach, KeyCount and a
// snapshot.
std::string CompareWhole(const Engine& engine, const ModelState& expected, int64_t now_ms);
std::string CompareEntry(const std::optional<Entry>& actual, const ModelEntry* expected);
std::string CompareAnswer(const absl::StatusOr<std::vector<MutationResult>>& actual,
                          const ModelStore::Answer& expected);

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_MODEL_COMPARE_H_
