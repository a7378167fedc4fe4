// Tests of which endpoint is dialled, with a DNS that answers when it is told to.
#include "replication/dns/resolver.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/listen.h"
#include "replication/dns/address.h"

namespace vigil::replication {
namespace {

TEST(Address, APortIsVacantOnlyOnceItsListenerHasClosed) {
  auto listeners = ListenOnTcp("127.0.0.1", "0", AF_INET, [](int) {}).value();
  const std::vector<std::string> endpoints =
      LiteralEndpoints("localhost:" + std::to_string(BoundPort(listeners[0].get())));
  EXPECT_FALSE(AreVacantOnThisHost(endpoints));
  listeners.clear();
  EXPECT_TRUE(AreVacantOnThisHost(endpoints));
  EXPECT_FALSE(AreVacantOnThisHost({"unix:/a"}));
}

TEST(Address, LiteralsAndLocalhostNeedNoLookUp) {
  using testing::Contains;
  using testing::ElementsAre;
  EXPECT_THAT(LiteralEndpoints("10.0.0.2:7"), ElementsAre("10.0.0.2:7"));
  EXPECT_THAT(LiteralEndpoints("127.1:7"), ElementsAre("127.0.0.1:7"));
  EXPECT_THAT(LiteralEndpoints("[FD00:0::2]:7"), ElementsAre("[fd00::2]:7"));
  EXPECT_THAT(LiteralEndpoints("unix:/a"), ElementsAre("unix:/a"));
  for (const char* zoned : {"[fe80::1%lo]:7", "[fe80::1%25lo]:7"})
    EXPECT_THAT(LiteralEndpoints(zoned), ElementsAre("[fe80::1%1]:7"));
  for (const char* local : {"localhost:7", "LocalHost.:7", "a.b.localhost:7"})
    EXPECT_THAT(LiteralEndpoints(local), Contains("127.0.0.1:7")) << local;
  for (const char* name : {"b:7", "notlocalhost:7", "localhost.test:7"})
    EXPECT_THAT(LiteralEndpoints(name), testing::IsEmpty()) << name;
}

TEST(Address, ACertificateNamesNeitherAZoneNorATrailingDot) {
  EXPECT_EQ(AuthorityOf("b.test.:7"), "b.test:7");
  EXPECT_EQ(AuthorityOf("[fe80::1%eth0]:7"), "[fe80::1]:7");
  EXPECT_EQ(AuthorityOf("unix:/a."), "unix:/a.");
}

TEST(Address, ANameMayBeOfAnotherMachine) {
  for (const char* local : {"127.0.1.1:7", "[::1]:7", "localhost:7", "unix:/a"})
    EXPECT_TRUE(IsLocalOnly(local)) << local;
  for (const char* other : {"0.0.0.0:7", "[::]:7", "10.0.0.2:7", "127.test:7"})
    EXPECT_FALSE(IsLocalOnly(other)) << other;
}

class ResolverTest : public testing::Test {
 protected:
  using Endpoints = std::vector<std::string>;

  static MonoTime Ms(int64_t ms) { return {ms * 1'000'000}; }
  std::string Resolve(int64_t ms) { return resolver_.Resolve("b:7", Ms(ms)); }
  std::string Trouble(int64_t ms) { return resolver_.DescribeDnsFailure("b:7", Ms(ms)); }
  void Fail(const char* endpoint, int64_t ms) { resolver_.Failed("b:7", endpoint, Ms(ms)); }
  void Answer(absl::StatusOr<Endpoints> found) {
    ASSERT_EQ(asked_.size(), 1u);
    std::exchange(asked_, {})[0](std::move(found));
  }

  std::vector<Resolver::Found> asked_;
  Resolver resolver_{
      [this](const std::string&, Resolver::Found found) { asked_.push_back(std::move(found)); }};
};

TEST_F(ResolverTest, ALiteralIsNeverLookedUp) {
  EXPECT_EQ(resolver_.Resolve("10.0.0.2:7", Ms(0)), "10.0.0.2:7");
  EXPECT_EQ(resolver_.DescribeDnsFailure("10.0.0.2:7", Ms(0)), "");
  EXPECT_TRUE(asked_.empty());
}

TEST_F(ResolverTest, AHostIsLookedUpAgainOnceAPeriodAndOneAtATime) {
  EXPECT_EQ(Resolve(0), "");
  EXPECT_EQ(Trouble(0), "DNS has not answered yet for 'b'");
  Answer(Endpoints{"old"});
  EXPECT_EQ(Resolve(999), "old");
  EXPECT_TRUE(asked_.empty());
  EXPECT_EQ(Resolve(1000), "old");
  EXPECT_EQ(Resolve(5000), "old");
  Answer(Endpoints{"new"});
  EXPECT_EQ(Resolve(5001), "new");
}

TEST_F(ResolverTest, TheLastGoodEndpointOutlastsDns) {
  Resolve(0);
  Answer(Endpoints{"good"});
  EXPECT_EQ(Resolve(1000), "good");
  EXPECT_EQ(Trouble(1001), "");
  EXPECT_EQ(Trouble(2001), "DNS has not answered yet for 'b'");
  Answer(absl::UnavailableError("down"));
  Fail("good", 3000);
  EXPECT_EQ(Resolve(3000), "good");
  EXPECT_EQ(Trouble(3000), "DNS gives no address for 'b': down");
  Answer(Endpoints{"good"});
  EXPECT_EQ(Trouble(3001), "");
}

TEST_F(ResolverTest, DeadEndpointsAreSkippedInTurn) {
  Resolve(0);
  Answer(Endpoints{"x", "y", "z"});
  Fail("x", 1);
  Fail("x", 2);  // of a second connection
  EXPECT_EQ(Resolve(1000), "y");
  Answer(Endpoints{"z", "x", "y"});
  EXPECT_EQ(Resolve(1001), "y") << "another order is no reason to move";
  Fail("y", 1002);
  EXPECT_EQ(Resolve(1003), "z");
}

TEST_F(ResolverTest, AnEndpointThatHasJustAnsweredGetsToRefuseAgain) {
  Resolve(0);
  Answer(Endpoints{"x", "y"});
  resolver_.Reached("b:7", "y", Ms(10));
  Fail("y", 500);
  EXPECT_EQ(Resolve(500), "y");
  Fail("y", 2010);
  EXPECT_EQ(Resolve(2010), "x");
}

}  // namespace
}  // namespace vigil::replication
