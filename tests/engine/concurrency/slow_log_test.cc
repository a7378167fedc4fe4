#include "engine/concurrency/slow_log.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <thread>
#include <vector>

namespace vigil {
namespace {

struct SlowCall {
  uint64_t id = 0;
  std::string key;
};

TEST(SlowLog, KeepsTheNewestFirstAndNumbersThem) {
  SlowLog<SlowCall> log;
  for (const char* key : {"a", "b", "c", "d"}) log.Add({.key = key}, 3);
  ASSERT_EQ(log.entries().size(), 3u);
  EXPECT_EQ(log.entries().front().key, "d");
  EXPECT_EQ(log.entries().front().id, 3u);
  EXPECT_EQ(log.entries().back().key, "b");
  log.Trim(0);
  EXPECT_TRUE(log.entries().empty());
  log.Add({}, 3);
  EXPECT_EQ(log.entries().at(0).id, 4u);
}

TEST(SlowLog, RecordsFromManyThreads) {
  SlowLog<SlowCall> log;
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&log] {
      for (int i = 0; i < 500; ++i) {
        log.Add({.key = "key"}, 16);
        EXPECT_LE(log.entries().size(), 16u);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(log.entries().at(0).id, 4u * 500 - 1);
}

}  // namespace
}  // namespace vigil
