// Tests of the warning about a container that is too small for a full sync.
#include "vigil/internal/config/headroom.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/support/temp_dir.h"

namespace vigil {
namespace {

class SmallContainer : public ::testing::Test {
 protected:
  SmallContainer() {
    options_.group = "g";
    options_.node_id = "a";
    options_.members = {{"a", "h:1"}, {"b", "h:2"}};
    options_.max_memory = 1 << 30;
  }
  void Put(const std::string& name, const std::string& line) {
    const std::filesystem::path path = root_.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << line << "\n";
  }
  std::string Warning() const { return WarningOfSmallContainer(options_, root_.path()); }

  const TempDir root_;
  Options options_;
};

TEST_F(SmallContainer, TheLowestLimitOfTheCgroupAndItsAncestorsCounts) {
  EXPECT_EQ(Warning(), "");
  Put("/proc/self/cgroup", "0::/pod/app");
  Put("/sys/fs/cgroup/pod/app/memory.max", "max");
  EXPECT_EQ(Warning(), "");
  Put("/sys/fs/cgroup/pod/app/memory.max", "3221225472");
  EXPECT_EQ(Warning(), "");
  Put("/sys/fs/cgroup/pod/memory.max", "2147483648");
  EXPECT_THAT(Warning(), ::testing::HasSubstr("may use 2048 MiB"));
}

TEST_F(SmallContainer, OfVersion1IsFoundAtTheRootOfItsMount) {
  Put("/proc/self/cgroup", "8:cpu,cpuacct:/docker/1\n7:memory:/docker/1\n0::/");
  Put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "1610612736");
  EXPECT_THAT(Warning(), ::testing::HasSubstr("may use 1536 MiB"));
}

TEST_F(SmallContainer, MustAlsoHoldTheSharedObjects) {
  options_.max_memory = 256 << 20;
  Put("/proc/self/cgroup", "0::/");
  Put("/sys/fs/cgroup/memory.max", std::to_string(660 << 20));
  EXPECT_THAT(Warning(), ::testing::HasSubstr("needs up to 704 MiB"));
  options_.max_object_memory = 1 << 20;
  EXPECT_EQ(Warning(), "");
}

TEST_F(SmallContainer, ConcernsOnlyMembersWithALimitAndWithoutADisk) {
  Put("/proc/self/cgroup", "0::/");
  Put("/sys/fs/cgroup/memory.max", "1048576");
  ASSERT_NE(Warning(), "");
  options_.data_dir = "/data";
  EXPECT_EQ(Warning(), "");
  options_.data_dir.clear();
  options_.max_memory = 0;
  EXPECT_EQ(Warning(), "");
  options_ = Options();
  options_.max_memory = 1 << 30;
  EXPECT_EQ(Warning(), "");
}

}  // namespace
}  // namespace vigil
