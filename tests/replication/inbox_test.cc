// Tests that the memory of waiting events is bounded while the replicator's thread hangs on its
// disk.
#include "replication/inbox.h"

#include <thread>
#include <variant>

#include "gtest/gtest.h"

namespace vigil::replication {
namespace {

TEST(Inbox, EventsComeOutInOrderWhateverTheyAre) {
  Signal wakeup;
  Inbox inbox(1024, wakeup);
  inbox.Put(LinkClosed{1, "why"});
  EXPECT_TRUE(inbox.Ask(ReadAsked{7, MonoTime{}}));
  EXPECT_EQ(wakeup.Seen(), 2u);
  inbox.PutData(MessageReceived{.link = 2, .message = ReplicaAck{}}, 0);
  // PutData() does not ring: the thread that brings data also handles it.
  EXPECT_EQ(wakeup.Seen(), 2u);
  EXPECT_EQ(inbox.waiting(), 3u);
  EXPECT_TRUE(std::holds_alternative<LinkClosed>(*inbox.Take()));
  EXPECT_TRUE(std::holds_alternative<ReadAsked>(*inbox.Take()));
  EXPECT_TRUE(std::holds_alternative<MessageReceived>(*inbox.Take()));
  EXPECT_FALSE(inbox.Take().has_value());
}

TEST(Inbox, AnExcessRequestIsRefusedUntilAnotherIsTaken) {
  Signal wakeup;
  Inbox inbox(1024, wakeup);
  for (size_t i = 0; i < Inbox::kEventsMax; ++i)
    ASSERT_TRUE(inbox.Ask(ReadAsked{i, MonoTime{}})) << i;
  EXPECT_FALSE(inbox.Ask(ReadAsked{0, MonoTime{}}));
  // LinkClosed is always accepted: there are few links, and each closes once.
  inbox.Put(LinkClosed{1, "why"});
  inbox.Take();
  EXPECT_FALSE(inbox.Ask(ReadAsked{0, MonoTime{}}));
  inbox.Take();
  EXPECT_TRUE(inbox.Ask(ReadAsked{0, MonoTime{}}));
}

TEST(Inbox, MessagesWithoutDataTakeMemoryToo) {
  constexpr size_t kBytes = 1024;
  constexpr size_t kMessages = 1000;
  // The event that exceeds the limit is still accepted.
  constexpr uint64_t kFit = kBytes / sizeof(Event) + 1;
  static_assert(kFit < kMessages);
  Signal wakeup;
  Inbox inbox(kBytes, wakeup);
  std::thread replica([&] {
    for (size_t i = 0; i < kMessages; ++i)
      inbox.PutData(MessageReceived{.link = 1, .message = ReplicaAck{}}, 0);
  });
  while (inbox.waiting() < kFit) std::this_thread::yield();
  // Long enough for all other events to arrive if nothing stopped them.
  for (int i = 0; i < 10'000; ++i) std::this_thread::yield();
  EXPECT_EQ(inbox.waiting(), kFit);
  for (size_t taken = 0; taken < kMessages;) taken += inbox.Take().has_value();
  replica.join();
}

TEST(Inbox, AClosedInboxAcceptsNothingAndBlocksNoSender) {
  Signal wakeup;
  Inbox inbox(0, wakeup);
  inbox.PutData(MessageReceived{.link = 1, .message = ReplicaAck{}}, 1);
  std::thread waits([&] { inbox.PutData(MessageReceived{.link = 1, .message = ReplicaAck{}}, 1); });
  inbox.Close();
  waits.join();
  EXPECT_FALSE(inbox.Take().has_value());
}

}  // namespace
}  // namespace vigil::replication
