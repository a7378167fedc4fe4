// Tests of the cores that compare copies, and that decide on a repair.
#include "replication/core/consistency_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "replication/core/self_check.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication::consistency_check_test {
namespace {

using engine::Digest;

Digest Sum(uint64_t sum, uint64_t keys = 1) {
  return {{{.prefix = 7, .sum = sum, .keys = keys, .key = "k"}}};
}

// A digit of `sums` for each member, and then for each read replica; '-': it has no digest.
CheckReport Judged(int members, std::string_view sums, const CheckReport& previous = {},
                   const std::set<NodeId>& unverified = {}) {
  Configuration group = Group(static_cast<int>(sums.size()));
  group.readers.assign(group.members.begin() + members, group.members.end());
  group.members.resize(static_cast<size_t>(members));
  Digests digests;
  for (size_t i = 0; i < sums.size(); ++i) {
    if (sums[i] != '-') digests[NodeId{i + 1}] = Sum(static_cast<uint64_t>(sums[i] - '0'));
  }
  return Judge(group, 9, digests, unverified, previous);
}

TEST(Verdict, AMajorityIsAQuorumOrElseMostCopiesAndAtLeastTwo) {
  const struct {
    int members;
    const char* sums;
    std::optional<uint64_t> majority;
    const char* differing;
  } kCases[] = {{3, "111", 1, ""},       {3, "112", 1, "c"},      {3, "211", 1, "a"},
                {3, "123", {}, "abc"},   {3, "12-", {}, "ab"},    {3, "1--", {}, ""},
                {2, "12", {}, "ab"},     {4, "1122", {}, "abcd"}, {5, "11122", 1, "de"},
                {5, "112--", {}, "abc"}, {3, "11222", 1, "cde"},  {3, "12-22", 2, "a"},
                {3, "12-2", {}, "abd"},  {1, "122", 2, "a"},      {1, "12", {}, "ab"},
                {1, "112", 1, "c"}};
  for (const auto& each : kCases) {
    const CheckReport report = Judged(each.members, each.sums);
    EXPECT_EQ(report.majority, each.majority) << each.sums;
    EXPECT_EQ(absl::StrJoin(DifferingCopies(report), ""), each.differing) << each.sums;
  }
}

TEST(Verdict, ACopyThatDiffersIsNotClearedByItsAbsence) {
  const CheckReport before = Judged(3, "112");
  EXPECT_THAT(DifferingCopies(Judged(3, "11-", before)), testing::ElementsAre("c"));
  EXPECT_THAT(DifferingCopies(Judged(3, "111", before)), testing::IsEmpty());
}

TEST(Verdict, AFreshCopyCountsOnlyIfNobodyIsLeftToContradictIt) {
  const std::set<NodeId> c = {IdOf("c")};
  EXPECT_EQ(Judged(3, "121", {}, c).majority, std::nullopt);
  EXPECT_EQ(Judged(3, "1-1", {}, c).majority, std::nullopt);
  EXPECT_EQ(Judged(3, "112", {}, c).majority, 1u);
  EXPECT_EQ(Judged(3, "111", {}, {IdOf("b"), IdOf("c")}).majority, 1u);
}

TEST(Verdict, KeepsItsBytesAndHasNoMajorityIfALaterVersionWroteIt) {
  const std::string bytes = EncodeCheckReport(
      {.index = 9, .copies = {{"a", true, false, 3, 4}}, .majority = 5, .keys = {{6, "k"}}});
  EXPECT_EQ(absl::BytesToHexString(bytes), "120201610200060800020a020c016b00");
  EXPECT_EQ(DecodeCheckReport(bytes).majority, 5u);
  EXPECT_EQ(DecodeCheckReport(bytes + '\x02').majority, std::nullopt);
}

TEST(SelfCheck, IsOutvotedOnlyByAMajorityAtTheIndexOfItsOwnDigest) {
  const auto outvoted = [](uint64_t index, const char* sums) {
    SelfCheck own("c");
    own.OnCheckResult(Judged(3, sums));
    own.OnDigest({.index = index, .digest = Sum(2)});
    return own.outvoted();
  };
  EXPECT_TRUE(outvoted(9, "112"));
  EXPECT_TRUE(outvoted(9, "11-")) << "its digest came too late for the master";
  EXPECT_FALSE(outvoted(8, "112"));
  EXPECT_FALSE(outvoted(9, "132"));
  EXPECT_FALSE(outvoted(9, "221")) << "the master's word about it does not count";
}

TEST(SelfCheck, OnlyAFullSyncEndsTheDamage) {
  SelfCheck own("c");
  own.OnDigest({.index = 9, .digest = Sum(2)});
  own.OnCheckResult(Judged(3, "112"));
  own.OnResync(/*full=*/false);
  EXPECT_TRUE(own.outvoted());
  own.OnResync(/*full=*/true);
  own.OnDigest({.index = 9, .digest = Sum(2)});
  EXPECT_FALSE(own.outvoted()) << "that verdict was about another log";
  EXPECT_FALSE(own.confirmed());
  own.OnCheckResult(Judged(3, "222"));
  EXPECT_TRUE(own.confirmed());
}

// "a" is the master of b and c.
class Checking : public testing::Test {
 protected:
  Checking() {
    for (const char* name : {"b", "c"}) {
      master_.OnLinked(IdOf(name), now_);
      master_.OnAck(IdOf(name), {.epoch = E(1), .held = 1, .formed = true}, now_);
    }
  }
  // Returns whether a round has begun.
  bool After(absl::Duration time) {
    now_ = now_ + time;
    actions_.clear();
    if (auto verdict = check_.Advance(last_, report_, now_, actions_)) {
      report_ = *verdict;
      ++last_;
    }
    const TakeDigest* const take = Find<TakeDigest>(actions_);
    if (take == nullptr) return false;
    request_ = take->request;
    ++last_;
    return true;
  }
  void Report(const char* sender, const char* of, const Digest& digest) {
    check_.OnReport(IdOf(sender), {E(1), request_.round, IdOf(of), EncodeDigest(digest)});
  }
  // The sums of a, b and c; 0: no answer. Returns whether another round has begun.
  bool Answer(uint64_t a, uint64_t b, uint64_t c, uint64_t keys = 1) {
    check_.OnOwnDigest({request_, last_, Sum(a, keys)}, now_);
    if (b != 0) Report("b", "b", Sum(b, keys));
    if (c != 0) Report("c", "c", Sum(c, keys));
    return After(absl::ZeroDuration());
  }

  const Options options_;
  const MemberState state_ = Formed("a", H({{1, 1}}), E(1));
  MonoTime now_ = At(0);
  MasterCore master_{Group(3), IdOf("a"), E(1), 1, now_};
  ConsistencyCheck check_{options_, state_, master_, now_};
  uint64_t last_ = 1;
  CheckReport report_;
  engine::DigestRequest request_;
  Actions actions_;
};

TEST_F(Checking, IsDueAfterAPeriodWithWritesOrADayWithout) {
  EXPECT_FALSE(After(absl::Minutes(9)));
  EXPECT_TRUE(After(absl::Minutes(1)));
  EXPECT_FALSE(request_.urgent);
  EXPECT_FALSE(Answer(1, 1, 1));
  EXPECT_FALSE(After(absl::Hours(23)));
  EXPECT_TRUE(After(absl::Hours(1)));
  EXPECT_FALSE(Answer(1, 1, 1));
  ++last_;
  EXPECT_TRUE(After(absl::Minutes(10)));
}

TEST_F(Checking, ADigestOfAnotherAlgorithmIsNotCompared) {
  ASSERT_TRUE(After(absl::Minutes(10)));
  Digest later = Sum(2);
  later.algorithm = engine::DigestAlgorithm{1};
  Report("c", "c", later);
  Answer(1, 1, 0);
  After(absl::Minutes(1));
  EXPECT_EQ(report_.majority, 1u);
  EXPECT_FALSE(report_.copies.at(2).compared);
  EXPECT_THAT(DifferingCopies(report_), testing::IsEmpty());
}

TEST_F(Checking, FollowsASyncOnce) {
  check_.OnUnverified(IdOf("b"));
  EXPECT_TRUE(After(absl::Seconds(3)));
  EXPECT_FALSE(Answer(1, 1, 1));
  EXPECT_FALSE(After(absl::Minutes(9)));
}

TEST_F(Checking, AsksForSmallerBucketsUntilTheyNameKeys) {
  check_.Request(5);
  ASSERT_TRUE(After({}));
  ASSERT_TRUE(Answer(1, 1, 2, /*keys=*/100'000));
  EXPECT_EQ(std::tuple(request_.bits, request_.depth, request_.prefixes),
            std::tuple(8, 16, std::vector<uint64_t>{7}));
  ASSERT_TRUE(Answer(1, 1, 2, /*keys=*/400));
  EXPECT_EQ(request_.depth, engine::DigestRequest::kKeyDepth);
  ASSERT_FALSE(Answer(1, 1, 2));
  EXPECT_EQ(ToString(Find<AnswerCheck>(actions_)->report.value()),
            "c differs from the majority at index 2, in 'k'");
  EXPECT_TRUE(After(absl::Seconds(3))) << "to see whether it is repaired";
}

TEST_F(Checking, DoesNotWaitForEverForAReplicaNorLetsAnotherSpeakForIt) {
  ASSERT_TRUE(After(absl::Minutes(10)));
  Report("b", "c", Sum(1));
  Answer(1, 1, 0);
  EXPECT_EQ(report_.index, 0u);
  After(absl::Seconds(5));
  EXPECT_EQ(ToString(report_), "2 of 3 copies were compared at index 2, and none differs");
}

TEST_F(Checking, ARequestGetsACheckThatBeganAfterItOrAnError) {
  check_.Request(5);
  ASSERT_TRUE(After({}));
  check_.Request(6);
  Answer(1, 1, 1);
  EXPECT_EQ(Count<AnswerCheck>(actions_), 1);
  ASSERT_TRUE(After({}));
  check_.Abandon(actions_);
  EXPECT_TRUE(absl::IsAborted(Find<AnswerCheck>(actions_)->report.status()));
}

}  // namespace
}  // namespace vigil::replication::consistency_check_test
