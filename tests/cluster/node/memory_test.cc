// Tests that the memory which a node reports is what its data add to its process.
#include <gtest/gtest.h>
#include <malloc.h>
#include <unistd.h>

#include <cstdint>
#include <fstream>
#include <string>

#include "tests/support/group.h"

namespace vigil::test {
namespace {

// The C library keeps tens of megabytes that RocksDB has freed, for its next table. They are in
// nobody's use, so they are given back first.
uint64_t ResidentBytes() {
  malloc_trim(0);
  uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

// Compares what an open node adds while keys are written: code and the stacks of threads are not
// counted.
class NodeMemory : public testing::Test {
 protected:
  explicit NodeMemory(const std::function<void(Options&)>& change = {})
      : group_(1, OnDisk(change)) {}

  void Write(int keys, size_t value_bytes) {
    ASSERT_TRUE(SetKeys(node_, "key", keys, std::string(value_bytes, 'v')).ok());
  }

  // At most a tenth is missing or reported in excess. (40 runs of each test on a busy machine were
  // at most 5 % off in the end.)
  void ExpectItTellsTheTruth() {
    double reported = 0;
    double resident = 0;
    // RocksDB needs more memory for the moment in which it writes a table.
    const bool equal = Eventually([&] {
      reported = static_cast<double>(node_.status().memory.total_bytes - reported_);
      resident = static_cast<double>(ResidentBytes() - resident_);
      return reported > 0.9 * resident && reported < 1.1 * resident;
    });
    EXPECT_TRUE(equal) << reported << " of " << resident;
  }

  Group group_;
  Node& node_ = Master(group_);
  const uint64_t reported_ = node_.status().memory.total_bytes;
  const uint64_t resident_ = ResidentBytes();
};

TEST_F(NodeMemory, ReportedMemoryMatchesTheGrowthOfTheProcess) {
  Write(500'000, 300);
  EXPECT_GT(node_.status().memory.storage_bytes, 0u);
  ExpectItTellsTheTruth();
}

TEST_F(NodeMemory, LargeValuesAreCountedAsTheyAre) {
  Write(500, 500'000);
  ExpectItTellsTheTruth();
}

class NodeMemoryWithALimit : public NodeMemory {
 protected:
  NodeMemoryWithALimit()
      : NodeMemory([](Options& options) {
          options.max_memory = 100 << 20;
          options.eviction = Eviction::kS3Fifo;
        }) {}
};

TEST_F(NodeMemoryWithALimit, AFullNodeReportsItsMemoryAccurately) {
  Write(500'000, 300);
  EXPECT_GT(node_.status().evicted_keys, 0u);
  ExpectItTellsTheTruth();
}

}  // namespace
}  // namespace vigil::test
