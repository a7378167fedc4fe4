#include "vigil/internal/forward/write_session.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/record/databases.h"

namespace vigil {
namespace {

TEST(WriteSession, EachSlotOfEachSessionHasAKeyOfItsOwn) {
  const std::string key = SessionKey({1, 2}, 3);
  EXPECT_EQ(key, SessionKey({1, 2}, 3));
  for (const std::string& other : {SessionKey({2, 2}, 3), SessionKey({1, 3}, 3),
                                   SessionKey({1, 2}, 4), SessionKey({1, 2}, 3 + 256)}) {
    EXPECT_NE(key, other);
  }
  EXPECT_FALSE(engine::ConcernsDatabases(key));
}

TEST(WriteSession, AnEntryRoundTrips) {
  for (const SessionEntry& entry :
       {SessionEntry{.sequence = 1, .outcome = "what"},
        SessionEntry{.sequence = 2, .changed = false, .outcome = "nothing"},
        SessionEntry{.sequence = 9, .outcome = "what", .done_again = {3, 7}},
        SessionEntry{.sequence = 1ull << 60, .result_status = absl::AbortedError("a condition")}}) {
    const auto read = DecodeSessionEntry(EncodeSessionEntry(entry));
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(read->sequence, entry.sequence);
    EXPECT_EQ(read->result_status, entry.result_status);
    EXPECT_EQ(read->outcome, entry.outcome);
    EXPECT_EQ(read->changed, entry.changed);
    EXPECT_EQ(read->done_again, entry.done_again);
    EXPECT_TRUE(read->kept);
  }
}

TEST(WriteSession, AnOversizedOutcomeIsRecordedWithoutItsContent) {
  const std::string bytes =
      EncodeSessionEntry({.sequence = 5, .outcome = std::string(kOutcomeBytesMax + 1, 'x')});
  EXPECT_LT(bytes.size(), 20u);
  const auto read = DecodeSessionEntry(bytes);
  ASSERT_TRUE(read.ok());
  EXPECT_FALSE(read->kept);
  EXPECT_EQ(read->sequence, 5u);
}

TEST(WriteSession, AMalformedEntryIsRefused) {
  for (const std::string& bytes :
       std::vector<std::string>{"", "x", std::string("\2\1\1\0", 4), std::string("\1\20\1\0", 4),
                                std::string("\1\1\xff", 3), std::string("\1\1\1\x13", 4),
                                std::string("\1\1\1\x60", 4)}) {
    EXPECT_TRUE(absl::IsDataLoss(DecodeSessionEntry(bytes).status()));
  }
}

TEST(SessionTable, NewSessionsAreBoundedUntilOldOnesHaveExpired) {
  SessionTable table(/*slots_max=*/2);
  const MonoTime start{1};
  EXPECT_TRUE(table.Register({0, 1}, 0, start));
  EXPECT_TRUE(table.Register({0, 2}, 0, start + kSessionTtl / 2));
  EXPECT_FALSE(table.Register({0, 3}, 0, start + kSessionTtl));
  EXPECT_TRUE(table.Register({0, 2}, 0, start + kSessionTtl)) << "it is known";
  EXPECT_TRUE(table.Register({0, 3}, 0, start + kSessionTtl + absl::Seconds(1)));
  EXPECT_EQ(table.size(), 2u);
}

TEST(SessionTable, ASessionCountsWithTheSlotsThatItHasUsed) {
  SessionTable table(/*slots_max=*/3);
  for (uint64_t i = 0; i < 3; ++i) EXPECT_TRUE(table.Register({1, i}, kSessionSlots - 1, {}));
  EXPECT_FALSE(table.Register({2, 0}, 0, {}));
  for (uint32_t slot = 0; slot < 3; ++slot) EXPECT_TRUE(table.Register({1, 0}, slot, {}));
  EXPECT_FALSE(table.Register({1, 0}, 3, {})) << "twice the limit";
  EXPECT_TRUE(table.Register({1, 0}, 2, {})) << "a slot that it has used";
}

}  // namespace
}  // namespace vigil
