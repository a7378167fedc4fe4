#include "engine/concurrency/seq_lock.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <thread>

namespace vigil {
namespace {

TEST(SeqLock, AReaderNeverSeesPartsOfTwoValues) {
  constexpr uint64_t kStores = 100'000;
  SeqLock<std::array<uint64_t, 4>> cell;
  const std::jthread writer([&] {
    for (uint64_t n = 1; n <= kStores; ++n) cell.Store({n, n, n, n});
  });
  for (uint64_t last = 0; last < kStores;) {
    std::array<uint64_t, 4> value;
    if (!cell.TryLoad(value)) continue;
    ASSERT_GE(value.front(), last);
    last = value.front();
    ASSERT_EQ(value, (std::array{last, last, last, last}));
  }
}

}  // namespace
}  // namespace vigil
