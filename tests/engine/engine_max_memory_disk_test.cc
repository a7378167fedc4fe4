// Tests of max_memory for an engine with a disk.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <thread>

#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

constexpr size_t kMemoryLimit = 1 << 20;

class EngineMaxMemoryOnDisk : public EngineTest {
 protected:
  void Open(Eviction policy, size_t max_memory = kMemoryLimit) {
    options_.max_memory = max_memory;
    options_.eviction = policy;
    OpenMasterOnDisk();
  }
  // A small value, so that the key takes most of the memory.
  absl::Status Write(int i, MonoTime deadline = kForever) {
    return SetKey(*engine_, Key(i), "12345678", {}, deadline).status();
  }
  static std::string Key(int i) { return "session:" + std::to_string(100'000'000 + i); }
  // Writes keys until one does not fit or evicts another. Returns their number.
  int FillAndCheckpoint() {
    int keys = 0;
    while (engine_->status().evicted_keys == 0 && Write(keys).ok()) ++keys;
    EXPECT_TRUE(engine_->Checkpoint().ok());
    return keys;
  }
};

TEST_F(EngineMaxMemoryOnDisk, AWriteEvictsAboutAsMuchAsItTakes) {
  for (const Eviction policy : {Eviction::kAllkeysLru, Eviction::kS3Fifo}) {
    SCOPED_TRACE(static_cast<int>(policy));
    disk_ = std::make_shared<MemoryDisk>();
    Open(policy);
    const int keys = FillAndCheckpoint();
    const uint64_t before = engine_->status().evicted_keys;
    constexpr int kWrites = 1000;
    for (int i = 0; i < kWrites; ++i) ASSERT_TRUE(Write(keys + i).ok()) << i;
    EXPECT_LT(engine_->status().evicted_keys - before, 2 * kWrites);
  }
}

TEST_F(EngineMaxMemoryOnDisk, DeletingOrFlushingFreesMemoryAtOnce) {
  Open(Eviction::kNoEviction);
  const int keys = FillAndCheckpoint();
  ASSERT_FALSE(Write(keys).ok());
  for (int i = 0; i < keys / 2; ++i) ASSERT_TRUE(DeleteKey(*engine_, Key(i), kForever).ok());
  for (int i = 0; i < keys / 10; ++i) ASSERT_TRUE(Write(i).ok()) << i;
  ASSERT_TRUE(engine_->Checkpoint().ok());
  ASSERT_TRUE(Flush(*engine_, std::vector<int>{0}, kForever).ok());
  for (int i = 0; i < keys / 4; ++i) ASSERT_TRUE(Write(i).ok()) << i;
}

// The engine is over its limit from the start, as after a restart with a lower max_memory, or on a
// new master.
TEST_F(EngineMaxMemoryOnDisk, TheNextWriterDoesNotEvictAnInheritedSurplus) {
  Open(Eviction::kS3Fifo, 4 * kMemoryLimit);
  const int keys = FillAndCheckpoint();
  Open(Eviction::kS3Fifo);
  ASSERT_GT(engine_->status().bytes.used(), 2 * kMemoryLimit);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(Write(keys + i, kAtOnce).ok());
  EXPECT_LT(engine_->status().evicted_keys, 1000u);
  engine_->DeleteExpired();  // as the housekeeper does
  EXPECT_LE(engine_->status().bytes.used(), kMemoryLimit);
  EXPECT_GT(engine_->status().bytes.used(), kMemoryLimit * 9 / 10)
      << "more was evicted than had to be";
  ASSERT_TRUE(Write(keys + 100).ok());
  EXPECT_LE(engine_->status().bytes.used(), kMemoryLimit + (16 << 10));
}

}  // namespace
}  // namespace vigil::engine
