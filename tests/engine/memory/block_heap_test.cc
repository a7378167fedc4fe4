#include "engine/memory/block_heap.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/random.h"

namespace vigil::engine {
namespace {

TEST(BlockHeap, BlocksKeepTheirBytesWhileFreeMemoryIsReturned) {
  struct Block {
    char* at;
    size_t bytes;
    char fill;
  };
  BlockHeap heap(/*idle_bytes_max=*/1 << 20);
  Random random(1);
  std::vector<Block> blocks;
  const auto free_one = [&] {
    std::swap(blocks[random.Uniform(blocks.size())], blocks.back());
    const Block block = blocks.back();
    blocks.pop_back();
    EXPECT_EQ(std::string_view(block.at, block.bytes).find_first_not_of(block.fill),
              std::string_view::npos);
    heap.Free(block.at, block.bytes);
  };
  for (int step = 0; step < 4000; ++step) {
    if (step % 100 == 0) heap.ReturnIdle(0);
    if (!blocks.empty() && random.Uniform(5) < 2) {
      free_one();
      continue;
    }
    const size_t bytes = 1 + random.Uniform(size_t{1} << (10 + random.Uniform(8)));
    const auto fill = static_cast<char>(random.Next() | 1);
    blocks.push_back({static_cast<char*>(heap.Allocate(bytes)), bytes, fill});
    std::memset(blocks.back().at, fill, bytes);
  }
  while (!blocks.empty()) free_one();
  heap.ReturnIdle(0);
  EXPECT_EQ(heap.dirty_bytes(), 0u);
}

TEST(BlockHeap, FreeNeighboursMakeRoomForALargerBlock) {
  BlockHeap heap(/*idle_bytes_max=*/1 << 20);
  void* blocks[4];
  for (void*& block : blocks) block = heap.Allocate(3000);
  for (const int i : {0, 2, 1}) heap.Free(blocks[i], 3000);
  EXPECT_EQ(heap.Allocate(9000), blocks[0]);
}

TEST(BlockHeap, DoesNotGrowWhileTooMuchIsIdle) {
  const size_t bytes = 32 * static_cast<size_t>(sysconf(_SC_PAGESIZE));
  BlockHeap heap(/*idle_bytes_max=*/0);
  std::vector<void*> blocks(40);
  for (void*& block : blocks) block = heap.Allocate(bytes);
  for (size_t i = 0; i < blocks.size(); i += 2) heap.Free(blocks[i], bytes);
  const size_t idle = heap.idle_bytes();
  heap.Allocate(10 * bytes);  // fits into none of the holes
  EXPECT_LE(heap.idle_bytes(), idle - 10 * bytes);
}

}  // namespace
}  // namespace vigil::engine
