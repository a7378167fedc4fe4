// Connections that the master has dropped without their other ends hearing of it. The scenario runs
// in a process of its own, with its own network.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/cluster/fresh_process.h"
#include "tests/cluster/live_node.h"
#include "tests/support/nodes.h"
#include "vigil/vigil.h"

namespace vigil::guest_silent_death {
namespace {

constexpr int kMasterPort = 7001;
// So long that no wait ends merely because it times out.
constexpr absl::Duration kTimeout = absl::Seconds(30);

// Treats the master's packets that carry data as `verdict` says. Its bare acknowledgements pass.
void FilterAnswers(const std::string& verdict) {
  const std::string rules = absl::StrCat(
      "nft 'add table inet faults; add chain inet faults in { type filter hook input priority 0 ; "
      "}; flush chain inet faults in; add rule inet faults in tcp sport ",
      kMasterPort, " tcp flags & psh == psh ", verdict, "'");
  if (std::system(rules.c_str()) != 0) test::ExitAsSkipped("nftables does not work here");
}

std::unique_ptr<Client> Connect(const std::string& address) {
  return Client::Connect({.addresses = {address}, .default_timeout = kTimeout}, kTimeout).value();
}

// `resets` must last until the master's next retransmission after `loss`.
void LoseAnswersAndConnections(absl::Duration loss, absl::Duration resets) {
  const Options first = test::OptionsOf({kMasterPort}, 0, /*folder=*/"");
  const std::string address = first.members[0].address;
  test::LiveNode master(first);
  test::LiveNode replica({.group = first.group,
                          .node_id = "replica",
                          .members = {{"replica", "127.0.0.1:7002"}},
                          .join = {address},
                          .default_timeout = kTimeout});
  ASSERT_EQ(replica.status(), absl::OkStatus());
  const auto client = Connect(address), bulk_client = Connect(address), reader = Connect(address);
  const WriteOptions options{.ack = Ack::kMemory};
  ASSERT_TRUE(replica->Set("k", "v", {.ack = Ack::kMemory}).ok());
  ASSERT_TRUE(client->Set("k", "v").ok() && bulk_client->Set("k", "v").ok());
  std::atomic<bool> heard = false;
  const auto news = reader->Subscribe("news", [&](std::string_view) { heard = true; });
  auto popped = std::async([&] { return reader->List("jobs").PopFront({.wait = kTimeout}); });

  // The master's kernel acknowledges the writes, and their answers are lost. The large write
  // exceeds HTTP/2's window, so nothing else can be sent on its stream.
  FilterAnswers("drop");
  const std::string large(12 << 20, 'x');
  std::vector<std::future<absl::Status>> writes;
  writes.push_back(std::async([&] { return replica->Append("replica", "1", options).status(); }));
  writes.push_back(std::async([&] { return client->Append("client", "1", options).status(); }));
  writes.push_back(
      std::async([&] { return bulk_client->Append("bulk", large, options).status(); }));
  absl::SleepFor(loss);
  // The master's next retransmissions are answered by resets, which only the master gets.
  FilterAnswers("reject with tcp reset");
  absl::SleepFor(resets);
  FilterAnswers("accept");

  const absl::Time healed = absl::Now();
  for (auto& write : writes) ASSERT_EQ(write.get(), absl::OkStatus());
  EXPECT_TRUE(master->Publish("news", "m").ok() && master->List("jobs").PushBack("job").ok());
  EXPECT_EQ(popped.get().status(), absl::OkStatus());
  EXPECT_TRUE(test::Eventually([&] { return heard.load(); }));
  EXPECT_LT(absl::Now() - healed, absl::Seconds(5));
  EXPECT_EQ(master->Get("replica")->data, "1");
  EXPECT_EQ(master->Get("client")->data, "1");
  EXPECT_EQ(master->Inspect("bulk")->size, large.size());
}

void ExpectToResumeAfter(absl::Duration loss, absl::Duration resets) {
  test::ExpectExitsCleanly([&] {
    test::EnterSandboxOrSkip();
    LoseAnswersAndConnections(loss, resets);
    _exit(test::PrintFailures());
  });
}

TEST(SilentDeath, WritesPopsAndSubscriptionsResumeAndNoWriteIsAppliedTwice) {
  ExpectToResumeAfter(absl::Milliseconds(300), absl::Milliseconds(600));
}

// The clients' polls time out, so they move to new connections, whose handshakes get stuck.
TEST(SilentDeath, WaitsResumeThoughTheirConnectionIsNoLongerPolled) {
  ExpectToResumeAfter(absl::Seconds(3), absl::Milliseconds(1400));
}

}  // namespace
}  // namespace vigil::guest_silent_death
