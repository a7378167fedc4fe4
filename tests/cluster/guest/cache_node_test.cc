// CacheNodes in one process, on loopback: whom they accept, and what they take from the process.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <sys/wait.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "engine/command/cache_update.h"
#include "tests/cluster/guest/process_scenario.h"
#include "tests/support/process/free_port.h"
#include "tests/support/threads.h"
#include "vigil/internal/cache_node/cache_node_parts.h"
#include "vigil/internal/cache_node/inner_options.h"

namespace vigil::guest_cache_node {

using test::Eventually;
using ::testing::HasSubstr;

constexpr char kSecret[] = "a secret only for this test";

std::vector<std::string> FreeAddresses(int count) {
  std::vector<std::string> addresses;
  const std::vector<int> ports = process::FreePorts(count).value();
  for (const int port : ports) addresses.push_back(absl::StrCat("127.0.0.1:", port));
  return addresses;
}

ptrdiff_t CountEntries(const char* folder) {
  return std::distance(std::filesystem::directory_iterator(folder), {});
}

class CacheNodes : public guest_process::ProcessScenario {
 protected:
  std::unique_ptr<CacheNode> Open(size_t index) {
    options_.listen = addresses_[index];
    return CacheNode::Open(options_).value();
  }
  std::unique_ptr<CacheNode> OpenReady(size_t index) {
    std::unique_ptr<CacheNode> node = Open(index);
    EXPECT_EQ(node->WaitUntilReady(), absl::OkStatus());
    return node;
  }

  const std::vector<std::string> addresses_ = FreeAddresses(3);
  CacheNodeOptions options_{.group = "shop", .peers = addresses_, .secret = kSecret};
};

TEST_F(CacheNodes, TheOnlyReplicaIsReplacedOverTlsAndKeepsItsEntries) {
  options_.tls = guest_process::TlsFiles(test::TestAuthority(), folder_ + "/tls");
  std::unique_ptr<CacheNode> node = OpenReady(0);
  EXPECT_EQ(node->status().foundings, 1u);
  ASSERT_TRUE(Cache<int>(*node, "c").Set("k", 7).ok());
  for (const size_t index : {1, 0}) {
    node = OpenReady(index);
    EXPECT_EQ(Cache<int>(*node, "c").Invalidate("other").status(), absl::OkStatus());
    EXPECT_EQ(Cache<int>(*node, "c").GetIfPresent("k").value_or(0), 7);
    EXPECT_EQ(node->status().members.size(), 1u);
  }
}

TEST_F(CacheNodes, ANewReplicaInvalidatesFromItsFirstRequest) {
  const auto old = OpenReady(0);
  const Cache<int> theirs(*old, "c");
  ASSERT_TRUE(theirs.Set("k", 1).ok());
  const auto node = Open(1);
  const Cache<int> cache(*node, "c");
  EXPECT_EQ(cache.Invalidate("k").status(), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(theirs.GetIfPresent("k").status()));
  ASSERT_EQ(node->WaitUntilReady(), absl::OkStatus());
  EXPECT_TRUE(absl::IsNotFound(cache.GetIfPresent("k").status()));
}

// The test acts as the supervisor's thread, and never attaches the caches.
TEST_F(CacheNodes, AWriteThatIsAcknowledgedDuringACopyIsSentAgainInAnotherGroup) {
  const auto node = CacheNode::Open().value();
  InnerNode& inner = CacheNodeParts::Of(*node).supervisor.inner();
  const Cache<int> cache(*node, "c");
  std::vector<std::unique_ptr<CacheNode>> groups;
  for (const size_t index : {0, 1}) {
    options_.peers = {addresses_[index]};
    groups.push_back(Open(index));
  }
  options_.listen = addresses_[2];
  for (const size_t index : {0, 1}) {
    ASSERT_EQ(groups[index]->WaitUntilReady(), absl::OkStatus());
    const Cache<int> theirs(*groups[index], "c");
    ASSERT_TRUE(theirs.Set("k", 1).ok());
    inner.Discard();
    const Options joining =
        InnerOptionsOf(options_, {"n", addresses_[2]}, {.seeds = {addresses_[index]}});
    ASSERT_EQ(inner.Open(joining), absl::OkStatus());
    inner.Connect();
    if (index == 0) {
      EXPECT_EQ(cache.Set("k", 2).status(), absl::OkStatus());
      EXPECT_EQ(theirs.GetIfPresent("k").value_or(0), 2);
      EXPECT_EQ(cache.GetIfPresent("k").value_or(0), 2);
      // This node would go on serving 2, so it must refuse to increment the value.
      const auto increment = static_cast<int64_t>(engine::CacheUpdateKind::kIncrement);
      const internal::UntypedCache untyped(*node, "c", {});
      const auto begun = untyped.DeferUpdate("k", increment, 1, "").Then([](auto) {});
      EXPECT_TRUE(absl::IsUnavailable(begun.status())) << begun.status();
    } else {
      EXPECT_TRUE(Eventually([&] { return absl::IsNotFound(theirs.GetIfPresent("k").status()); }));
    }
    inner.Leave();
  }
}

TEST_F(CacheNodes, AMasterThatClosesSaysSoAndNobodyWarns) {
  Mutex mu;
  std::string log;
  options_.logger = [&](LogSeverity severity, std::string_view line) {
    const MutexLock lock(mu);
    absl::StrAppend(&log, severity == LogSeverity::kWarning ? "WARNING " : "", std::string(line),
                    "\n");
  };
  {
    const auto master = OpenReady(0), heir = OpenReady(1);
    EXPECT_EQ(master->Close(), absl::OkStatus());
  }
  EXPECT_THAT(log, HasSubstr("it is closing)"));
  EXPECT_THAT(log, testing::Not(testing::ContainsRegex("WARNING|its application")));
}

TEST_F(CacheNodes, AGroupRefusesKeysAndOrdinaryNodes) {
  const auto node = OpenReady(0);
  const auto client = Client::Connect({.addresses = {addresses_[0]}, .secret = kSecret}).value();
  for (const absl::Status& refused :
       {client->Set("k", "v").status(), Lock(*client, "l").TryAcquire().status(),
        Queue(*client, "q").Push("job").status(),
        client->Update({"k"}, [](Transaction& t) { return t.Set("k", "v").status(); }).status()})
    EXPECT_THAT(refused.ToString(), HasSubstr("holds only caches"));
  EXPECT_EQ(Cache<int>(*client, "c").Invalidate("k").status(), absl::OkStatus());

  test::LiveNode ordinary({.group = "shop",
                           .node_id = "n",
                           .members = {{"n", addresses_[1]}},
                           .join = {addresses_[0]},
                           .security = {.secrets = {kSecret}}});
  EXPECT_TRUE(ordinary.AwaitLog("this is a group of CacheNodes"));
}

TEST_F(CacheNodes, AMasterWhoseLeaseHasEndedServesNoClient) {
  const auto node = OpenReady(0);
  const auto client = Client::Connect({.addresses = {addresses_[0]}, .secret = kSecret}).value();
  const Cache<int> cache(*client, "c", {.timeout = absl::Milliseconds(200)});
  ASSERT_EQ(Cache<int>(*node, "c").Set("k", 1).status(), absl::OkStatus());
  const auto is_stored = [&] { return cache.Get("k", [] { return 2; }).value() == 1; };
  ASSERT_TRUE(Eventually(is_stored));
  CacheNodeBackend& backend = CacheNodeParts::Of(*node).backend;
  // The supervisor renews the lease every two seconds, so a single attempt could meet a renewal.
  EXPECT_TRUE(Eventually([&] {
    backend.SetLeaseEnd({});
    return !is_stored() && !cache.Invalidate("other").status().ok();
  }));
  backend.SetLeaseEnd(MonoTime::InfiniteFuture());
}

TEST_F(CacheNodes, AnotherSecretGroupOrKindOfNodeCountsAsSilent) {
  const auto expect_silent = [&](const auto& other, const std::string& why) {
    ASSERT_EQ(other.status(), absl::OkStatus());
    const auto node = Open(0);
    const auto says = [&](const std::string& text) {
      return node->status().unavailable_reason.find(text) != std::string::npos;
    };
    EXPECT_TRUE(Eventually([&] { return says("1 of 2 addresses are silent") && says(why); }))
        << node->status().unavailable_reason;
  };
  const std::string& at = addresses_[1];
  expect_silent(CacheNode::Open({.group = "shop", .peers = {at}, .secret = std::string(16, 'x')}),
                "secret");
  expect_silent(CacheNode::Open({.group = "blog", .peers = {at}, .secret = kSecret}), "blog");
  expect_silent(Node::Open({.group = "shop",
                            .node_id = "n",
                            .members = {{"n", at}},
                            .security = {.secrets = {kSecret}}}),
                "ordinary nodes");
  // This node hangs up on a connection without TLS, as another program might.
  const TlsOptions tls = guest_process::TlsFiles(test::TestAuthority(), folder_ + "/tls");
  expect_silent(CacheNode::Open({.group = "shop", .peers = {at}, .tls = tls}), at);
}

TEST_F(CacheNodes, ABusyNodeSharesItsThreadsWithItsInnerNode) {
  const auto master = OpenReady(0), replica = OpenReady(1);
  EXPECT_TRUE(absl::IsUnavailable(CacheNode::Open(options_).status())) << "the port is in use";
  const Cache<int> cache(*replica, "c");
  for (const absl::Time end = absl::Now() + absl::Seconds(1); absl::Now() < end;) {
    ASSERT_TRUE(cache.Set("k", 1).ok());
    ASSERT_TRUE(cache.GetIfPresent("k").ok());
    ASSERT_LE(test::CountThreads("vigil-callback"), 1);
  }
  EXPECT_EQ(test::CountThreads("vigil-peers"), 2);
}

TEST_F(CacheNodes, AHundredInnerNodesLeaveNothingBehind) {
  InFreshProcess([&] {
    const auto node = CacheNode::Open().value();
    InnerNode& inner = CacheNodeParts::Of(*node).supervisor.inner();
    options_.listen = addresses_[1];
    const auto restart = [&](int times) {
      for (int i = 0; i < times; ++i) {
        inner.Discard();
        ASSERT_TRUE(
            inner.Open(InnerOptionsOf(options_, {"n", addresses_[1]}, {.founds = true})).ok());
        inner.Attach();
        ASSERT_TRUE(Cache<std::string>(*node, "c").Set("k", std::string(100'000, 'v')).ok());
        OneShot<bool> answered;
        inner.parts()->network->to_sentinels().Ask(
            addresses_[1], PeerSurvey::Probe("shop"), absl::Seconds(30),
            [&](const sentinel::AskResult& result) { answered.Set(result.answer.ok()); });
        ASSERT_TRUE(answered.Get());
      }
    };
    const auto heap = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
    restart(20);
    const ptrdiff_t threads = CountEntries("/proc/self/task"),
                    files = CountEntries("/proc/self/fd");
    const size_t bytes = heap();
    restart(100);
    inner.Discard();
    // The earlier counts include one inner node, which allows for the caches of gRPC and malloc.
    EXPECT_TRUE(Eventually([&] { return CountEntries("/proc/self/task") < threads; }));
    EXPECT_TRUE(Eventually([&] { return CountEntries("/proc/self/fd") < files; }));
    EXPECT_LE(heap(), bytes);
  });
}

TEST_F(CacheNodes, AForkedChildIsRefusedAndExitClosesAnOpenNode) {
  InFreshProcess([&] {
    static std::unique_ptr<CacheNode> node;
    // These nodes are older, so exit() closes them later. Until then they can see `node` leave. With
    // only one of them, `node` would get no vote.
    static const CacheNode* const others[] = {OpenReady(1).release(), OpenReady(2).release()};
    std::atexit([] {
      if (others[0]->status().members.size() > 2 && others[1]->status().members.size() > 2)
        _exit(1);
    });
    options_.advertise = absl::StrCat("localhost:", *PortOf(addresses_[0]));
    node = OpenReady(0);
    ASSERT_TRUE(Eventually([] { return node->status().kind == MemberKind::kMember; }));
    const pid_t child = fork();
    if (child == 0) {
      const bool is_refused = absl::IsFailedPrecondition(Cache<int>(*node, "c").Clear().status()) &&
                              absl::IsFailedPrecondition(node->Close());
      node.reset();
      _exit(is_refused ? 0 : 1);
    }
    int status = -1;
    waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
  });
}

}  // namespace vigil::guest_cache_node
