#include "tests/engine/model/model_compare.h"

#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"
#include "engine/record/record.h"
#include "tests/engine/model/model_mutations.h"

namespace vigil::engine {
namespace {

// Includes expired keys, because they are also on disk and on replicas.
absl::StatusOr<ModelState> ReadSnapshot(const Engine& engine, const ModelState& expected) {
  ModelState state;
  state.databases.resize(expected.databases.size());
  state.physical = expected.physical;
  const auto iterator = engine.NewSnapshotIterator();
  while (!iterator->done()) {
    const std::string some = iterator->Next(10'000);
    const auto records = DecodeRecords(some);
    if (!records.ok()) return records.status();
    for (const auto& [record, bytes] : *records) {
      if (record.database == kOwnDatabase) continue;
      for (size_t i = 0; i < state.physical.size(); ++i) {
        if (state.physical[i] != record.database) continue;
        state.databases[i][std::string(record.key)] = {std::string(record.value), record.index,
                                                       record.expires_at.ms};
      }
    }
  }
  return state;
}

}  // namespace

std::string CompareWhole(const Engine& engine, const ModelState& expected, int64_t now_ms) {
  ModelState visited = {.physical = expected.physical};
  ModelState live = visited;
  for (size_t i = 0; i < expected.databases.size(); ++i) {
    const int number = static_cast<int>(i);
    ModelDatabase& database = visited.databases.emplace_back();
    live.databases.push_back(expected.databases[i]);
    if (number > MutationMaker::kDatabases && number != kProtectedDatabase)
      continue;  // never used; the snapshot shows that sooner
    if (engine.KeyCount(number) != expected.databases[i].size()) {
      return absl::StrCat("database ", i, " has ", engine.KeyCount(number), " keys; expected ",
                          expected.databases[i].size());
    }
    engine.ForEach(
        [&](std::string_view key, const Entry& entry) {
          database[std::string(key)] = {entry.value, entry.version, entry.expires_at.ms};
        },
        number);
    std::erase_if(live.databases.back(),
                  [&](const auto& each) { return !each.second.LiveAt(now_ms); });
  }
  if (visited != live) return "ForEach: " + Difference(live, visited);
  const auto snapshot = ReadSnapshot(engine, expected);
  if (!snapshot.ok()) return "the snapshot: " + snapshot.status().ToString();
  if (*snapshot != expected) return "the snapshot: " + Difference(expected, *snapshot);
  return "";
}

std::string CompareEntry(const std::optional<Entry>& actual, const ModelEntry* expected) {
  if (!actual && expected == nullptr) return "";
  if (!actual) return "it is not found";
  if (expected == nullptr) return "it is found";
  if (actual->value != expected->value) {
    return absl::StrCat("its value has ", actual->value.size(), " bytes; expected other ",
                        expected->value.size());
  }
  if (actual->version != expected->version) {
    return absl::StrCat("its version is ", actual->version, "; expected ", expected->version);
  }
  if (actual->expires_at.ms != expected->expires_ms) {
    return absl::StrCat("it expires at ", actual->expires_at.ms, "; expected ",
                        expected->expires_ms);
  }
  return "";
}

namespace {

std::string CompareResult(const MutationResult& actual, const MutationResult& expected) {
  const auto text = [](const MutationResult& result) {
    return absl::StrCat("applied ", result.applied, ", index ", result.index, ", integer ",
                        result.integer, ", real ", result.real, ", size ", result.size, ", expiry ",
                        result.expires_at.ms);
  };
  if (text(actual) != text(expected))
    return absl::StrCat(text(actual), "; expected ", text(expected));
  std::optional<ModelEntry> previous;
  if (expected.previous) {
    previous = ModelEntry{expected.previous->value, expected.previous->version,
                          expected.previous->expires_at.ms};
  }
  const std::string wrong = CompareEntry(actual.previous, previous ? &*previous : nullptr);
  return wrong.empty() ? "" : "the previous entry: " + wrong;
}

}  // namespace

std::string CompareAnswer(const absl::StatusOr<std::vector<MutationResult>>& actual,
                          const ModelStore::Answer& expected) {
  if (actual.status().code() != expected.code) {
    return absl::StrCat(actual.status().ToString(), "; expected ",
                        absl::StatusCodeToString(expected.code));
  }
  if (!actual.ok()) return "";
  if (actual->size() != expected.results.size()) return absl::StrCat(actual->size(), " results");
  for (size_t i = 0; i < actual->size(); ++i) {
    const std::string wrong = CompareResult((*actual)[i], expected.results[i]);
    if (!wrong.empty()) return absl::StrCat("result ", i, ": ", wrong);
  }
  return "";
}

}  // namespace vigil::engine
