// The fields of a hash that expire: how they are hidden, and how timers delete them.
#include <gtest/gtest.h>

#include <string>

#include "engine/base/coding.h"
#include "engine/types/rule.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

class EngineFieldExpiry : public EngineTest {
 protected:
  static constexpr int64_t kNever = INT64_MAX;
  static constexpr bool kItem = true, kEnd = false;

  void SetUp() override { OpenMasterOnDisk(); }

  static std::string Tuple(const auto&... values) {
    std::string bytes;
    TupleWriter(bytes).Add(values...);
    return bytes;
  }
  std::string Call(std::string_view rule, const auto&... arguments) {
    const std::string call = Tuple(rule, kEnd, arguments...);
    return Mutate(*engine_, {.kind = Mutation::Kind::kRule, .key = key_, .value = call}, kForever)
        .value()
        .tuple;
  }
  // True: it is new.
  bool Put(std::string_view field, int64_t ttl_ms) {
    return Call("hash.set", true, false, false, std::optional(ttl_ms), false, kItem, field, "1") ==
           Tuple(1);
  }
  void Pass(int ms) { clock_.Advance(absl::Milliseconds(ms)); }
  // Returns how many records that took.
  uint64_t RunTimers() {
    const uint64_t before = engine_->last_index();
    engine_->DeleteExpired();
    return engine_->last_index() - before;
  }

  std::string key_ = "hash";
};

TEST_F(EngineFieldExpiry, NoReadSeesAFieldFromItsTimeOn) {
  Put("goes", 100);
  Put("stays", 101);
  Pass(100);
  EXPECT_EQ(Call("hash.size"), Tuple(1));
  EXPECT_EQ(Call("hash.get", "goes"), Tuple(false));
  EXPECT_EQ(Call("hash.value_size", "goes"), Tuple(false, 0));
  EXPECT_EQ(Call("hash.expiries", true, kItem, "goes", kItem, "stays"),
            Tuple(kItem, false, kItem, true, 1));
  const std::string stays = Tuple(kItem, "stays");
  EXPECT_EQ(Call("hash.all", true, false), stays);
  EXPECT_EQ(Call("hash.scan", true, false, 0, "*"), stays + Tuple(kEnd, 0));
  EXPECT_EQ(Call("hash.sample", true, false, 3, true), stays + stays + stays);
  Pass(1);
  EXPECT_EQ(Call("hash.sample", true, false, 3, true), "");
}

TEST_F(EngineFieldExpiry, NoWriteRevivesAField) {
  for (const char* field : {"a", "b", "c"}) Put(field, 100);
  Pass(100);
  EXPECT_EQ(Call("hash.remove", kItem, "a"), Tuple(0));
  EXPECT_EQ(Call("hash.expire", ExpireIf::kAlways, kEnd, kEnd, kItem, "a"), Tuple(kItem, -2));
  EXPECT_EQ(Call("hash.increment", "b", 5), Tuple(5));
  EXPECT_TRUE(Put("c", kNever));
  RunTimers();
  EXPECT_EQ(Call("hash.all", true, true), Tuple(kItem, "b", "5", kItem, "c", "1"));
}

TEST_F(EngineFieldExpiry, ANewFieldDoesNotInheritTheExpiryOfAHashThatHasEnded) {
  for (const bool ended : {false, true}) {
    Put("old", 100);
    ASSERT_TRUE(
        Mutate(
            *engine_,
            {.kind = Mutation::Kind::kExpire, .key = key_, .expires_at = {clock_.Wall().ms + 200}},
            kForever)
            .ok());
    Pass(ended ? 100 : 99);
    Put("new", kNever);
    Pass(200);
    RunTimers();
    EXPECT_EQ(Call("hash.size"), Tuple(ended ? 1 : 0));
  }
}

TEST_F(EngineFieldExpiry, NothingIsWrittenBeforeAFieldIsDue) {
  Put("a", 100);
  Put("a", 200);
  Pass(199);
  Call(kTimerRule);
  RunTimers();
  EXPECT_EQ(engine_->last_index(), 2u);
  Pass(1);
  RunTimers();
  EXPECT_TRUE(ContentOf(*engine_).empty());
}

TEST_F(EngineFieldExpiry, ManyFieldsGoInRecordsThatFit) {
  options_.max_key_bytes = 100;
  options_.max_value_bytes = 4000;
  options_.page_bytes_max = 128;
  OpenMasterInMemory();
  for (int i = 0; i < 600; ++i) Put(std::to_string(i), 1 + i * 7 % 600);
  Pass(400);
  EXPECT_EQ(Call("hash.size"), Tuple(200));
  EXPECT_GT(RunTimers(), 1u);
  EXPECT_EQ(RunTimers(), 0u);
  EXPECT_EQ(Call("hash.size"), Tuple(200));
  Pass(200);
  RunTimers();
  EXPECT_TRUE(ContentOf(*engine_).empty());
}

TEST_F(EngineFieldExpiry, TheTimerFollowsARenameAndOutlastsARestart) {
  Put("a", 100);
  ASSERT_TRUE(
      Mutate(*engine_, {.kind = Mutation::Kind::kRename, .key = key_, .value = "new"}, kForever)
          .ok());
  ASSERT_TRUE(engine_->Checkpoint().ok());
  Pass(100);
  OpenOnDisk();
  EXPECT_EQ(RunTimers(), 0u);  // it is no master yet
  engine_->OpenGate({});
  EXPECT_TRUE(engine_->Exists("new"));
  RunTimers();
  EXPECT_TRUE(ContentOf(*engine_).empty());
}

TEST_F(EngineFieldExpiry, ATimerThatIsDueOutlastsACheckpoint) {
  Put("a", 100);
  Pass(100);
  ASSERT_TRUE(engine_->Checkpoint().ok());
  OpenMasterOnDisk();
  RunTimers();
  EXPECT_TRUE(ContentOf(*engine_).empty());
}

TEST_F(EngineFieldExpiry, ACopyInAnotherDatabaseHasItsOwnTimer) {
  Put("a", 100);
  const std::string copy = Tuple("key.copy", kItem, "copy", 1);
  ASSERT_TRUE(
      Mutate(*engine_, {.kind = Mutation::Kind::kRule, .key = key_, .value = copy}, kForever).ok());
  EXPECT_EQ(engine_->status().keys, 2u);
  Pass(100);
  RunTimers();
  EXPECT_EQ(engine_->status().keys, 0u);
}

TEST_F(EngineFieldExpiry, TheTimerEndsWithItsHash) {
  Put("a", 100);
  Set(key_, "a string");
  Pass(100);
  RunTimers();
  EXPECT_EQ(Get(key_), "a string");
  EXPECT_EQ(ContentOf(*engine_).size(), 1u);
}

}  // namespace
}  // namespace vigil::engine
