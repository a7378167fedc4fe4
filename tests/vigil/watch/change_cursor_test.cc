#include "vigil/internal/watch/change_cursor.h"

#include <gtest/gtest.h>

namespace vigil {
namespace {

using replication::LogFacts;

constexpr Epoch kOldEpoch{1, NodeId{9}};
constexpr Epoch kNewEpoch{2, NodeId{9}};
constexpr Epoch kOtherTwo{2, NodeId{8}};  // the same number, but another leader
constexpr Epoch kThree{3, NodeId{9}};

// Epoch 1 wrote the records 1 to 99, epoch 2 wrote 100 to 119, and epoch 3 the rest.
LogFacts Facts(uint64_t generation = 1) {
  return {.generation = generation,
          .history = History({{kOldEpoch, 1}, {kNewEpoch, 100}, {kThree, 120}})};
}
constexpr uint64_t kLast = 150;

std::optional<ChangeGap> Settle(const Position& position) {
  ChangeCursor cursor(position);
  return cursor.Settle(Facts(), kLast);
}

TEST(ChangeCursor, ContinuesFromAPositionOnTheLog) {
  for (const Position& position :
       {Position{kOldEpoch, 1}, Position{kOldEpoch, 99}, Position{kNewEpoch, 100},
        Position{kThree, 120}, Position{kThree, kLast}, Position{}}) {
    ChangeCursor cursor(position);
    EXPECT_EQ(cursor.Settle(Facts(), kLast), std::nullopt) << ToString(position);
    EXPECT_EQ(cursor.next(), position.index + 1);
  }
}

struct Lost {
  Position position;
  ChangeGap gap;
};

TEST(ChangeCursor, GetsAGapWhenItsRecordsAreNotOnTheLog) {
  const Lost table[] = {
      // The old master of epoch 1 kept writing up to 105; 100 to 105 were dropped.
      {{kOldEpoch, 105}, {100, kLast}},
      // That epoch is not in this log at all, so the common part is unknown.
      {{kOtherTwo, 110}, {1, kLast}},
      // Reported before it was on disk, and then lost in a crash.
      {{kThree, kLast + 10}, {kLast + 1, kLast + 10}},
      {{{4, NodeId{9}}, 10}, {1, kLast}},
  };
  for (const Lost& lost : table) {
    ChangeCursor cursor(lost.position);
    EXPECT_EQ(cursor.Settle(Facts(), kLast), lost.gap) << ToString(lost.position);
    EXPECT_EQ(cursor.position(), ToLogPosition({kThree, kLast}));
  }
}

TEST(ChangeCursor, RechecksOnlyWhenTheLogWasReplaced) {
  ChangeCursor cursor({kNewEpoch, 110});
  EXPECT_EQ(cursor.Settle(Facts(), kLast), std::nullopt);
  const History other({{kOldEpoch, 1}, {kOtherTwo, 105}});
  LogFacts facts{.generation = 1, .history = other};
  EXPECT_EQ(cursor.Settle(facts, kLast), std::nullopt);
  facts.generation = 2;
  EXPECT_EQ(cursor.Settle(facts, kLast), (ChangeGap{1, kLast}));
}

TEST(ChangeCursor, ASkipNamesWhatIsMissed) {
  ChangeCursor cursor({kOldEpoch, 10});
  EXPECT_EQ(cursor.SkipTo(101, Facts().history), (ChangeGap{11, 100}));
  EXPECT_EQ(cursor.position(), ToLogPosition({kNewEpoch, 100}));
  cursor.Advance(119, Facts().history);
  EXPECT_EQ(cursor.position(), ToLogPosition({kNewEpoch, 119}));
}

TEST(ChangeCursor, ALogWithoutEpochsIsOneLog) {
  ChangeCursor cursor({{}, 5});
  EXPECT_EQ(cursor.Settle({}, 7), std::nullopt);
  EXPECT_EQ(Settle({kThree, 0}), std::nullopt);
}

}  // namespace
}  // namespace vigil
