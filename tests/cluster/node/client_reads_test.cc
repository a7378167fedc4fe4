// The reads of a vigil::Client, which travel on a stream once the first one has been answered.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "tests/cluster/live_group.h"
#include "vigil/vigil.h"

namespace vigil::test::client_reads {

// Returns a client that has read often enough for its stream to be open.
std::unique_ptr<Client> BusyClient(LiveGroup& group, ClientOptions options) {
  options.addresses = {group.options(0).members[0].address};
  auto client = Client::Connect(options, absl::Seconds(30)).value();
  for (int i = 0; i < 50; ++i) EXPECT_EQ(client->Exists("none").status(), absl::OkStatus());
  return client;
}

TEST(ClientReads, EachOfManyThreadsGetsItsOwnAnswer) {
  LiveGroup group(1);
  const auto client = BusyClient(group, {.default_timeout = absl::Seconds(30)});
  std::vector<std::jthread> threads;
  for (size_t n = 0; n < 24; ++n) {
    threads.emplace_back([&, n] {
      const std::string key = absl::StrCat("k", n), value(n == 0 ? 1 << 20 : n << 10, 'v');
      ASSERT_EQ(group.master().Set(key, value, {.ack = Ack::kMemory}).status(), absl::OkStatus());
      for (int i = 0; i < 10; ++i) {
        EXPECT_EQ(client->Get(key).value().data.size(), value.size());
        EXPECT_TRUE(absl::IsNotFound(client->Get(key + "?").status()));
        EXPECT_EQ(ReasonOf(client->Hash(key).Size().status()), Reason::kWrongType);
      }
    });
  }
}

TEST(ClientReads, OneThatWaitsForALockEndsInTimeAndDelaysNoOther) {
  LiveGroup group(1);
  const auto hasty = BusyClient(group, {.default_timeout = absl::Seconds(1)});
  absl::Notification is_locked, may_end;
  std::jthread writer([&] {
    const auto body = [&](Transaction& t) {
      const absl::Status set = t.Set("locked", "v").status();
      is_locked.Notify();
      may_end.WaitForNotification();
      return set;
    };
    group.master().Update({"locked"}, body, {.busy_after = absl::Minutes(1)}).IgnoreError();
  });
  is_locked.WaitForNotification();
  const auto step = [](Transaction& t) { return t.Increment("locked").status(); };
  EXPECT_TRUE(absl::IsUnavailable(hasty->Update({"locked"}, step).status()));
  EXPECT_TRUE(absl::IsNotFound(hasty->Get("none", {.database = 99}).status()));
  may_end.Notify();
}

TEST(ClientReads, TheStreamGivesNoMoreAccessThanTheSecret) {
  const std::string member(32, 'm'), reader(32, 'r');
  SecurityOptions security{.secrets = {member},
                           .clients = {{.secret = reader, .access = ClientAccess::kReadOnly}}};
  LiveGroup group(1, [&](Options& o) { o.security = security; });
  const auto client = BusyClient(group, {.secret = reader});
  int steps = 0;
  const auto step = [&](Transaction& t) {
    const absl::Status incremented = t.Increment("n").status();
    steps += incremented.ok();
    return incremented;
  };
  EXPECT_TRUE(absl::IsPermissionDenied(client->Update({"n"}, step).status()));
  EXPECT_EQ(steps, 0);
  security.clients.clear();
  ASSERT_EQ(group.master().admin().UpdateSecurity(security), absl::OkStatus());
  EXPECT_TRUE(absl::IsUnauthenticated(client->Exists("none").status()));
}

}  // namespace vigil::test::client_reads
