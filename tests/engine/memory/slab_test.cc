#include "engine/memory/slab.h"

#include <gtest/gtest.h>

#include <cstring>
#include <deque>
#include <vector>

#include "engine/base/random.h"
#include "engine/keyspace/cell_heap.h"
#include "engine/memory/page_pool.h"
#include "engine/memory/slab_allocator.h"

namespace vigil::engine {
namespace {

TEST(Slab, ASlotIsNoLargerThanItMustBe) {
  for (size_t bytes = 1; bytes <= 512; ++bytes) {
    const size_t slot = Slab<CellSizes>::SlotBytes(bytes);
    ASSERT_GE(slot, bytes);
    const size_t step = bytes > 4 && bytes <= 160 ? 2 : bytes <= 256 ? 4 : 8;
    ASSERT_LT(slot - bytes, step);
  }
}

TEST(Slab, LargerSlotsFillTheirPage) {
  constexpr size_t kRoom = PagePool::kPageBytes - SlabPages::kHeadBytes;
  for (size_t bytes = 513; bytes <= CellSizes::kBytesMax; ++bytes) {
    const size_t slot = Slab<CellSizes>::SlotBytes(bytes);
    ASSERT_GE(slot, bytes);
    ASSERT_EQ(kRoom / slot, kRoom / ((bytes + 63) / 64 * 64));
    ASSERT_LT(kRoom % slot, kRoom / slot);
  }
}

TEST(Slab, ObjectsOfSimilarSizesSharePages) {
  PagePool pool;
  Slab<CellSizes> slab(pool);
  void* const larger = slab.Allocate(100);
  void* const smaller = slab.Allocate(95);
  EXPECT_EQ(slab.page_bytes(), PagePool::kPageBytes);
  EXPECT_EQ(slab.SlotBytesAt(smaller), 100u);
  void* const much_smaller = slab.Allocate(90);
  EXPECT_EQ(slab.SlotBytesAt(much_smaller), 90u);
  for (void* slot : {larger, smaller, much_smaller}) slab.Free(slot);
  EXPECT_EQ(slab.used_bytes(), 0u);
}

TEST(Slab, SlotsDoNotOverlapAndComeBack) {
  PagePool pool;
  Random random(1);
  struct Piece {
    char* at;
    size_t bytes;
    char fill;
  };
  {
    Slab<CellSizes> slab(pool);
    std::vector<Piece> pieces;
    for (int step = 0; step < 50'000; ++step) {
      if (pieces.empty() || random.Uniform(5) < 3) {
        const size_t bytes = 1 + random.Uniform(Slab<CellSizes>::kBytesMax);
        const char fill = static_cast<char>(random.Next());
        char* at = static_cast<char*>(slab.Allocate(bytes));
        std::memset(at, fill, bytes);
        pieces.push_back({at, bytes, fill});
      } else {
        std::swap(pieces[random.Uniform(pieces.size())], pieces.back());
        const Piece piece = pieces.back();
        pieces.pop_back();
        for (size_t i = 0; i < piece.bytes; ++i) ASSERT_EQ(piece.at[i], piece.fill);
        slab.Free(piece.at);
      }
    }
    for (const Piece& piece : pieces) slab.Free(piece.at);
    EXPECT_EQ(slab.used_bytes(), 0u);
    // One page for each size may remain.
    EXPECT_LE(slab.page_bytes(), CellSizes::kClasses * PagePool::kPageBytes);
    slab.OrderPages();
    EXPECT_EQ(slab.page_bytes(), 0u);
  }
  EXPECT_EQ(pool.used_bytes(), 0u);
}

TEST(Slab, APageBelongsToTheSystemAgainWhenManyAreIdle) {
  PagePool pool;
  std::vector<void*> pages;
  for (int i = 0; i < 1000; ++i) pages.push_back(pool.Take());
  for (void* page : pages) pool.Give(page);
  EXPECT_EQ(pool.used_bytes(), 0u);
  pool.ReturnIdle();
  EXPECT_LT(pool.idle_bytes(), 200 * PagePool::kPageBytes);
}

// A page of the system may hold several of ours.
TEST(Slab, ReturningAPageToTheSystemSparesItsNeighbors) {
  PagePool pool;
  std::vector<char*> pages;
  for (int i = 0; i < 1000; ++i) {
    pages.push_back(static_cast<char*>(pool.Take()));
    *pages.back() = 'x';
  }
  for (size_t i = 0; i < pages.size(); ++i) {
    if (i % 3 != 0) pool.Give(pages[i]);
  }
  pool.ReturnIdle();
  for (size_t i = 0; i < pages.size(); i += 3) ASSERT_EQ(*pages[i], 'x') << i;
}

TEST(SlabAllocator, ADequeTakesItsBlocksFromThePoolAndReleasesThem) {
  PagePool pool;
  DequeBlocks blocks(pool);
  std::deque<uint64_t, SlabAllocator<uint64_t>> deque{SlabAllocator<uint64_t>(blocks)};
  for (uint64_t i = 0; i < 100'000; ++i) deque.push_back(i);
  EXPECT_GT(pool.used_bytes(), 100'000 * sizeof(uint64_t));
  for (uint64_t i = 0; i < 99'990; ++i) {
    ASSERT_EQ(deque.front(), i);
    deque.pop_front();
  }
  EXPECT_LE(pool.used_bytes(), 2 * PageSource::kPageBytes);
}

}  // namespace
}  // namespace vigil::engine
