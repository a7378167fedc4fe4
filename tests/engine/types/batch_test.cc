// Tests of batches: each command sees the effects of those before it, all or none are applied, and
// each key has a single effect.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/base/reason.h"
#include "engine/command/requests.h"
#include "tests/engine/types/one_write.h"

namespace vigil::engine {
namespace {

using Kind = Mutation::Kind;

class BatchTest : public ::testing::Test {
 protected:
  using Strings = std::vector<std::string>;

  absl::Status Decide(const std::vector<Mutation>& mutations) {
    const absl::Status status =
        write_.Run({.rule = internal::kBatchRule, .value = CommandsOf(mutations)});
    results_.clear();
    for (internal::TupleReader in(write_.outcome.tuple.view()); !in.done();)
      internal::TupleReader(in.String()).Read(results_.emplace_back());
    return status;
  }
  void Store(const std::string& key, std::string_view value) {
    write_.present[{0, key}] = {true, value, 7, {5000}};
  }
  const Strings& Effects() const { return write_.effects; }

  OneWrite write_{{.max_key_bytes = 100, .max_value_bytes = 100}};
  std::vector<OperationResult> results_;
};

Mutation Set(std::string_view key, std::string_view value, uint8_t database = 0) {
  return {.database = database, .key = key, .value = value};
}
Mutation Increment(std::string_view key) {
  return {.kind = Kind::kIncrement, .key = key, .delta = 1};
}
Mutation Delete(std::string_view key) { return {.kind = Kind::kDelete, .key = key}; }
Mutation Rename(std::string_view from, std::string_view to) {
  return {.kind = Kind::kRename, .key = from, .value = to};
}

TEST_F(BatchTest, EachOperationSeesEarlierOperationsAndAKeyHasOneEffect) {
  ASSERT_TRUE(Decide({Set("n", "1"), Set("other", "x"), Increment("n"), Increment("n")}).ok());
  EXPECT_EQ(Effects(), (Strings{"0/n=3", "0/other=x"}));
  EXPECT_EQ(results_[3].integer, 3);
}

// Regression test: the batch gave the key back its value, for ever.
TEST_F(BatchTest, AKeySetWithAnExpiryInThePastIsGone) {
  Mutation past = Set("k", "v");
  past.expires_at = OneWrite::kNow;
  const Mutation persist = {.kind = Kind::kExpire, .key = "k"};
  ASSERT_TRUE(Decide({past, persist}).ok());
  EXPECT_FALSE(results_[1].applied);
  EXPECT_EQ(Effects(), (Strings{"0/k=v until 1000"}));
  EXPECT_TRUE(absl::IsNotFound(Decide({past, Rename("k", "other")})));
}

TEST_F(BatchTest, TheSameKeyInTwoDatabasesIsTwoKeys) {
  ASSERT_TRUE(Decide({Set("k", "three", 3), Set("k", "zero")}).ok());
  EXPECT_EQ(Effects(), (Strings{"3/k=three", "0/k=zero"}));
}

TEST_F(BatchTest, OneUnmetConditionAbortsTheWholeBatch) {
  Mutation check{.kind = Kind::kCheck, .key = "k"};
  check.existence = Mutation::Existence::kPresent;
  const absl::Status s = Decide({Set("a", "1"), check});
  EXPECT_EQ(s.code(), absl::StatusCode::kAborted);
  EXPECT_NE(s.message().find("operation 1"), std::string::npos) << s;
}

TEST_F(BatchTest, OneFailedOperationAbortsTheWholeBatch) {
  Store("text", "abc");
  EXPECT_EQ(Decide({Set("a", "1"), Increment("text")}).code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(BatchTest, ConditionsAreOnWhatTheBatchHasMadeOfAKey) {
  Mutation create = Set("k", "new");
  create.existence = Mutation::Existence::kAbsent;
  EXPECT_TRUE(Decide({create}).ok());
  EXPECT_EQ(Decide({create, create}).code(), absl::StatusCode::kAborted);
  EXPECT_TRUE(Decide({create, Delete("k"), create}).ok());
  Store("k", "old");
  Mutation same = Set("k", "new");
  same.version = 7;
  EXPECT_TRUE(Decide({same}).ok());
  EXPECT_EQ(Decide({same, same}).code(), absl::StatusCode::kAborted)
      << "its version is another now";
  same.version = UINT64_MAX;
  EXPECT_TRUE(Decide({Set("k", "new"), same}).ok()) << "as in a transaction";
}

TEST_F(BatchTest, RenameMovesValueAndExpiry) {
  Store("a", "v");
  Store("b", "overwritten");
  ASSERT_TRUE(Decide({Rename("a", "b")}).ok());
  EXPECT_EQ(Effects(), (Strings{"0/a deleted", "0/b=v until 5000"}));
  ASSERT_TRUE(Decide({Rename("a", "c"), Rename("c", "d")}).ok());
  EXPECT_EQ(Effects(), (Strings{"0/a deleted", "0/c deleted", "0/d=v until 5000"}));
}

TEST_F(BatchTest, RenameToItselfChangesNothing) {
  Store("a", "v");
  ASSERT_TRUE(Decide({Rename("a", "a")}).ok());
  EXPECT_TRUE(results_[0].applied);
  EXPECT_TRUE(Effects().empty());
  EXPECT_EQ(Decide({Rename("x", "x")}).code(), absl::StatusCode::kNotFound);
}

TEST_F(BatchTest, TheConditionsOfARenameAreOnTheNewName) {
  Store("a", "v");
  Mutation rename = Rename("a", "b");
  rename.existence = Mutation::Existence::kAbsent;
  EXPECT_TRUE(Decide({rename}).ok());
  Store("b", "there");
  EXPECT_EQ(Decide({rename}).code(), absl::StatusCode::kAborted);
  EXPECT_EQ(Decide({Rename("none", "b")}).code(), absl::StatusCode::kNotFound);
}

TEST_F(BatchTest, NothingToChangeIsAnEmptyBatch) {
  ASSERT_TRUE(Decide({Delete("none"), {.kind = Kind::kCheck, .key = "k"}}).ok());
  EXPECT_TRUE(Effects().empty());
  EXPECT_FALSE(results_[0].applied);
  EXPECT_TRUE(results_[1].applied);
  EXPECT_TRUE(Decide({}).ok());
}

TEST_F(BatchTest, StopsBuildingValuesThatNoRecordCanHold) {
  const std::string_view keys = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOP";
  std::vector<Mutation> mutations;
  for (size_t i = 0; i < keys.size(); ++i) {
    mutations.push_back(
        {.kind = Kind::kSetRange, .key = keys.substr(i, 1), .value = "x", .offset = 99});
  }
  EXPECT_EQ(Decide(mutations), TooLargeError("operation 34: the write changes at least 3535 bytes; "
                                             "allowed: 3464. Nothing was applied; split it"));
  for (Mutation& mutation : mutations) mutation.key = "a";
  EXPECT_TRUE(Decide(mutations).ok()) << "a key counts once";
}

}  // namespace
}  // namespace vigil::engine
