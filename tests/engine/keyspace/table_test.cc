#include <gtest/gtest.h>

#include <map>
#include <string>

#include "engine/base/random.h"
#include "engine/keyspace/cell_heap.h"
#include "engine/keyspace/hash_table.h"
#include "engine/memory/page_pool.h"
#include "engine/record/hash.h"

namespace vigil::engine {
namespace {

constexpr uint64_t kSeed = 42;

TEST(HashTable, HoldsTheSameAsAMapUnderRandomChanges) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    PagePool pool;
    CellHeap heap(pool);
    HashTable table(kSeed, pool);
    std::map<std::string, std::string> model;
    for (int step = 0; step < 60'000; ++step) {
      // The number of keys rises and falls.
      const uint64_t range = step % 20'000 < 14'000 ? 30'000 : 300;
      const std::string key = "k" + std::to_string(random.Uniform(range));
      const uint64_t hash = HashKey(0, key, kSeed);
      Cell* const cell = table.Find(hash, 0, key);
      const auto it = model.find(key);
      ASSERT_EQ(cell != nullptr, it != model.end());
      if (cell == nullptr) {
        const std::string value = std::to_string(random.Next());
        table.Insert(hash, heap.Make({.key = key, .value = value}));
        model[key] = value;
      } else {
        ASSERT_EQ(cell->value(), it->second);
        if (random.Uniform(3) == 0) {
          Cell* const other = heap.Make({.key = key, .value = "other"});
          table.Replace(hash, cell, other);
          it->second = "other";
        } else {
          table.Erase(hash, cell);
          model.erase(it);
        }
        heap.Free(cell);
      }
      if (random.Uniform(1000) == 0) table.Compact(random.Uniform(HashTable::kCursorEnd));
    }
    EXPECT_EQ(table.size(), model.size());
    std::map<std::string, std::string> visited;
    for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
      table.Step(at).ForEach([&](const Cell& cell) { visited.emplace(cell.key(), cell.value()); });
    }
    EXPECT_EQ(visited, model);
  }
}

TEST(HashTable, SlotsAreWellFilledAtEverySize) {
  PagePool pool;
  CellHeap heap(pool);
  HashTable table(kSeed, pool);
  for (size_t i = 1; i <= 300'000; ++i) {
    const std::string key = "key" + std::to_string(i);
    table.Insert(HashKey(0, key, kSeed), heap.Make({.key = key}));
    // A slot has 8 bytes, and between two in three and four in five slots are used.
    if (i >= 2000 && i % 1000 == 0) {
      ASSERT_LT(table.bytes(), i * 12) << i << " keys";
    }
  }
}

// Inserts `keys` into a table that expects `expected`, and looks them all up.
// Returns the bytes of the table for each key, and how often they have changed.
struct Growth {
  size_t bytes_per_key = 0;
  size_t steps = 0;
};
Growth GrowthOf(size_t keys, size_t expected) {
  PagePool pool;
  CellHeap heap(pool);
  HashTable table(kSeed, pool);
  table.Expect(expected);
  Growth growth;
  for (size_t i = 0; i < keys; ++i) {
    const std::string key = std::to_string(i);
    const size_t before = table.bytes();
    table.Insert(HashKey(0, key, kSeed), heap.Make({.key = key}));
    growth.steps += table.bytes() != before;
  }
  for (size_t i = 0; i < keys; ++i) {
    const std::string key = std::to_string(i);
    EXPECT_NE(table.Find(HashKey(0, key, kSeed), 0, key), nullptr);
  }
  growth.bytes_per_key = (table.bytes() + table.directory_bytes()) / keys;
  return growth;
}

TEST(HashTable, GrowsInFewerStepsIfItKnowsWhatToExpect) {
  for (const size_t keys : {16'000u, 24'000u, 50'000u}) {
    const Growth knowing = GrowthOf(keys, keys);
    EXPECT_LT(knowing.steps, GrowthOf(keys, 0).steps * 2 / 3) << keys;
    EXPECT_LE(knowing.bytes_per_key, 12u) << keys;
  }
}

TEST(HashTable, WhatAWrongExpectationCostsIsBoundedByTheKeysThatCome) {
  constexpr size_t kSegmentBytes = 4096;
  for (size_t expected = 1; expected != 0; expected *= 2) {
    EXPECT_LE(GrowthOf(5000, expected).bytes_per_key, kSegmentBytes / 12) << expected;
  }
}

TEST(HashTable, KnowsTheEarliestExpiryOfASegment) {
  PagePool pool;
  CellHeap heap(pool);
  HashTable table(kSeed, pool);
  int64_t earliest = INT64_MAX;
  for (int64_t i = 1; i <= 1000; ++i) {
    const std::string key = "key" + std::to_string(i);
    table.Insert(HashKey(0, key, kSeed), heap.Make({.key = key, .expires_at = {10'000 - i}}));
  }
  for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
    HashTable::Group group = table.Step(at);
    int64_t actual = INT64_MAX;
    group.ForEachExpiring([&](const Cell& cell) {
      actual = std::min(actual, cell.expires_at().ms);
      return true;
    });
    EXPECT_LE(group.summary().earliest_expiry_ms, actual);
    earliest = std::min(earliest, actual);
  }
  EXPECT_EQ(earliest, 9000);
}

}  // namespace
}  // namespace vigil::engine
