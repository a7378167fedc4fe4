// EngineCache: a fixture with a master on a disk, and short ways to write and read one cache.
#ifndef VIGIL_TESTS_ENGINE_CACHE_CACHE_FIXTURE_H_
#define VIGIL_TESTS_ENGINE_CACHE_CACHE_FIXTURE_H_

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/engine/cache/cache_writes.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {

class EngineCache : public EngineTest {
 protected:
  static constexpr char kNoEntry[] = "(none)";

  void SetUp() override { OpenMasterOnDisk(); }

  absl::Status Try(const internal::Command& command) {
    internal::Outcome outcome;
    return engine_->Execute(command, outcome).status();
  }
  // Returns the result of a fill or a claim.
  bool Do(const CacheWrite& write) {
    internal::Outcome outcome;
    EXPECT_EQ(engine_->Execute(write.command(), outcome).status(), absl::OkStatus());
    return outcome.As<bool>();
  }
  // Returns the index of the record.
  uint64_t Invalidate(const std::vector<std::string>& keys) {
    Do(CacheWrite::Invalidate(keys));
    return engine_->last_index();
  }
  // Fills in `value` as if its load had begun just now.
  bool Fill(std::string_view key, const std::string& value,
            const std::vector<std::string>& tags = {}) {
    CacheEntry entry{.load_index = engine_->last_index(), .value = value};
    for (const std::string& tag : tags) entry.tags.push_back(MarkId::Of(TagKey(tag)).hash);
    return Do(CacheWrite::Fill(key, entry));
  }

  std::optional<CacheEntry> Find(std::string_view key) const {
    return engine_->caches().Find(EntryKey(key), MarkId::Of(ClearKey()).hash, clock_.Wall());
  }
  std::string Cached(std::string_view key) const {
    const std::optional<CacheEntry> entry = Find(key);
    return entry ? entry->value : kNoEntry;
  }
  uint64_t MarkOf(std::string_view key) const { return engine_->caches().Mark(MarkId::Of(key)); }
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_CACHE_CACHE_FIXTURE_H_
