// Members that are known by host names. The test is alone in its process, which gets an /etc/hosts
// of its own.
#include <gtest/gtest.h>
#include <sys/mount.h>

#include <algorithm>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/process/free_port.h"
#include "tests/support/process/sandbox.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

bool SeesDown(const Node& node, const std::string& name) {
  return std::ranges::any_of(
      node.status().peers, [&](const PeerStatus& peer) { return peer.name == name && peer.sdown; });
}

TEST(HostName, AMemberThatReturnsAtAnotherIpAddressIsFoundSoon) {
  const TempDir folder;
  const std::string hosts = folder.path() + "/hosts";
  const auto put_b_at = [&](const char* ip) {
    std::ofstream(hosts) << "127.0.0.1 a.test\n" << ip << " b.test\n";
  };
  put_b_at("127.0.0.2");
  if (const absl::Status entered = process::EnterSandbox(); !entered.ok())
    GTEST_SKIP() << entered.message();
  if (mount(hosts.c_str(), "/etc/hosts", nullptr, MS_BIND, nullptr) != 0)
    GTEST_SKIP() << "/etc/hosts cannot be replaced";
  const std::vector<int> ports = *process::FreePorts(2);
  const auto open = [&](size_t i) {
    Options options = OptionsOf(ports, i, folder.path());
    for (size_t m = 0; m < ports.size(); ++m) {
      MemberAddress& member = options.members[m];
      member.address = absl::StrCat(member.name, ".test:", ports[m]);
    }
    options.listen.clear();
    return std::make_unique<LiveNode>(options);
  };
  const auto a = open(0);
  auto b = open(1);
  ASSERT_TRUE(a->status().ok()) << a->status();
  ASSERT_TRUE(Eventually([&] { return (*a)->Set("k", "v").ok(); }));

  b.reset();
  ASSERT_TRUE(Eventually([&] { return SeesDown(**a, "b"); }));
  put_b_at("127.0.0.3");
  b = open(1);
  ASSERT_TRUE(b->status().ok()) << b->status();
  const absl::Time back = absl::Now();
  EXPECT_TRUE(Eventually([&] { return !SeesDown(**a, "b"); }));
  // gRPC by itself keeps the old address for 30 seconds.
  EXPECT_LT(absl::Now() - back, absl::Seconds(15));
}

}  // namespace
}  // namespace vigil::test
