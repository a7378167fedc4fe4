#include "vigil/internal/read/recent_reads.h"

#include <gtest/gtest.h>

#include <string>
#include <thread>

namespace vigil {
namespace {

size_t KeysOf(const std::shared_ptr<const Command>& touch) {
  size_t keys = 0;
  touch->ForEachOfMoreKeys([&](const KeyName&) { ++keys; });
  return keys;
}

TEST(RecentReads, OneBoundedBatchAtATimeWithEachKeyOnce) {
  RecentReads reads;
  reads.Note({"unwanted"});
  EXPECT_EQ(reads.Take(true), nullptr);
  reads.Note({"k", {.database = 3}});
  reads.Note({"k", {.database = 3}});
  EXPECT_EQ(KeysOf(reads.Take(true)), 1u);

  const auto read = [&] {
    for (int i = 0; i < 5000; ++i) reads.Note({std::to_string(i)});
  };
  std::thread other(read);
  read();
  EXPECT_EQ(reads.Take(true), nullptr);
  other.join();
  reads.OnAnswered();
  EXPECT_EQ(KeysOf(reads.Take(true)), RecentReads::kKeysMax);
}

TEST(RecentReads, ABatchMayWaitUntilItIsFull) {
  RecentReads reads;
  EXPECT_EQ(reads.Take(true, /*only_if_full=*/true), nullptr);
  reads.Note({"k"});
  EXPECT_EQ(reads.Take(true, /*only_if_full=*/true), nullptr);
  for (int i = 0; i < 5000; ++i) reads.Note({std::to_string(i)});
  EXPECT_EQ(KeysOf(reads.Take(true, /*only_if_full=*/true)), RecentReads::kKeysMax);
}

}  // namespace
}  // namespace vigil
