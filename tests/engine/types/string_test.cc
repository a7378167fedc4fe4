// Tests of the rules of strings and keys, as tables: the key before, the write, the effect.
#include <gtest/gtest.h>

#include <cmath>
#include <limits>
#include <vector>

#include "tests/engine/types/one_write.h"

namespace vigil::engine {
namespace {

using Kind = Mutation::Kind;
using ExpireIf = Mutation::ExpireIf;
using absl::StatusCode;

constexpr WriteLimits kLimits{.max_key_bytes = 10, .max_value_bytes = 20};
constexpr KeyState kAbsent{};

KeyState Present(std::string_view value, WallTime expires_at = {}) {
  return {true, value, 7, expires_at};
}

struct Decided {
  StatusCode code = StatusCode::kOk;
  std::string effect;  // "set VALUE", "set VALUE until TIME", "delete" or "none"
  MutationResult result;
};

Decided Do(const Mutation& mutation, const KeyState& present, const WriteLimits& limits = kLimits) {
  OneWrite write(limits);
  if (present.exists) write.present[{0, "k"}] = present;
  Decided decided{write.Run(RequestOf(mutation).command()).code(), "none",
                  ResultOf(mutation, write.outcome.tuple.view())};
  for (const std::string& effect : write.effects) {
    decided.effect =
        effect.ends_with(" deleted") ? "delete" : "set " + effect.substr(effect.find('=') + 1);
  }
  return decided;
}

// --- Conditions

TEST(Conditions, AreEvaluatedAsTheTableOfCasesExpects) {
  using Existence = Mutation::Existence;
  const struct {
    Existence existence;
    std::optional<uint64_t> version;
    bool on_absent;
    bool on_present;  // version 7
  } table[] = {
      {Existence::kAny, {}, true, true},      {Existence::kAbsent, {}, true, false},
      {Existence::kPresent, {}, false, true}, {Existence::kAny, 0, true, false},  // 0: no such key
      {Existence::kAny, 7, false, true},      {Existence::kAny, 6, false, false},
      {Existence::kAbsent, 7, false, false},  {Existence::kPresent, 7, false, true},
  };
  for (const auto& row : table) {
    Mutation mutation{.key = "k", .value = "new"};
    mutation.existence = row.existence;
    mutation.version = row.version;
    EXPECT_EQ(Do(mutation, kAbsent).result.applied, row.on_absent);
    const Decided decided = Do(mutation, Present("v"));
    EXPECT_EQ(decided.code, StatusCode::kOk);
    EXPECT_EQ(decided.result.applied, row.on_present);
    EXPECT_EQ(decided.effect, row.on_present ? "set new" : "none");
  }
}

TEST(Conditions, ThePreviousEntryIsReturnedEvenIfTheyDoNotHold) {
  Mutation mutation{.key = "k", .value = "new"};
  mutation.existence = Mutation::Existence::kAbsent;
  mutation.want_previous = true;
  const Decided decided = Do(mutation, Present("old", {5000}));
  EXPECT_FALSE(decided.result.applied);
  ASSERT_TRUE(decided.result.previous.has_value());
  EXPECT_EQ(decided.result.previous->value, "old");
  EXPECT_EQ(decided.result.previous->version, 7u);
  EXPECT_EQ(decided.result.previous->expires_at, WallTime{5000});
  EXPECT_FALSE(Do(mutation, kAbsent).result.previous.has_value());
}

// --- Kinds

TEST(StringRules, SetReplacesValueAndExpiryUnlessToldToKeepIt) {
  Mutation set{.key = "k", .value = "new"};
  EXPECT_EQ(Do(set, kAbsent).effect, "set new");
  EXPECT_EQ(Do(set, Present("old", {5000})).effect, "set new");
  set.expires_at = {6000};
  EXPECT_EQ(Do(set, Present("old", {5000})).effect, "set new until 6000");
  set.keep_expiry = true;
  EXPECT_EQ(Do(set, kAbsent).code, StatusCode::kInvalidArgument);
  set.expires_at = {};
  EXPECT_EQ(Do(set, Present("old", {5000})).effect, "set new until 5000");
  EXPECT_EQ(Do(set, Present("old")).effect, "set new");
  EXPECT_EQ(Do(set, kAbsent).effect, "set new");
}

TEST(StringRules, DeleteAppliesToAKeyThatIsThere) {
  const Mutation del{.kind = Kind::kDelete, .key = "k"};
  EXPECT_EQ(Do(del, Present("v")).effect, "delete");
  EXPECT_TRUE(Do(del, Present("v")).result.applied);
  EXPECT_EQ(Do(del, kAbsent).effect, "none");
  EXPECT_FALSE(Do(del, kAbsent).result.applied);
}

TEST(StringRules, CheckChangesNothing) {
  const Mutation check{.kind = Kind::kCheck, .key = "k"};
  EXPECT_TRUE(Do(check, Present("v")).result.applied);
  EXPECT_EQ(Do(check, Present("v")).effect, "none");
}

TEST(StringRules, ExpireByCondition) {
  // 0 means no expiry, which is later than any time.
  const struct {
    ExpireIf condition;
    int64_t present;
    int64_t next;
    bool applies;
  } table[] = {
      {ExpireIf::kAlways, 0, 5000, true},       {ExpireIf::kAlways, 5000, 0, true},
      {ExpireIf::kAlways, 0, 0, false},         {ExpireIf::kNoExpiry, 0, 5000, true},
      {ExpireIf::kNoExpiry, 4000, 5000, false}, {ExpireIf::kHasExpiry, 0, 5000, false},
      {ExpireIf::kHasExpiry, 4000, 5000, true}, {ExpireIf::kHasExpiry, 4000, 0, true},
      {ExpireIf::kGreater, 4000, 5000, true},   {ExpireIf::kGreater, 5000, 4000, false},
      {ExpireIf::kGreater, 4000, 0, true},      {ExpireIf::kGreater, 0, 5000, false},
      {ExpireIf::kLess, 4000, 5000, false},     {ExpireIf::kLess, 5000, 4000, true},
      {ExpireIf::kLess, 0, 5000, true},         {ExpireIf::kLess, 5000, 0, false},
  };
  for (const auto& row : table) {
    Mutation expire{.kind = Kind::kExpire, .key = "k"};
    expire.expires_at = {row.next};
    expire.expire_if = row.condition;
    const Decided decided = Do(expire, Present("v", {row.present}));
    const std::string until = row.next == 0 ? "" : " until " + std::to_string(row.next);
    EXPECT_EQ(decided.result.applied, row.applies) << row.present << " to " << row.next;
    EXPECT_EQ(decided.effect, row.applies ? "set v" + until : "none");
    EXPECT_EQ(Do(expire, kAbsent).effect, "none");
    EXPECT_FALSE(Do(expire, kAbsent).result.applied);
  }
}

TEST(StringRules, ExpireAtTheTimeThatIsSetAppliesAndTakesNoRecord) {
  const struct {
    ExpireIf condition;
    bool applies;
  } table[] = {
      {ExpireIf::kAlways, true},   {ExpireIf::kNoExpiry, false}, {ExpireIf::kHasExpiry, true},
      {ExpireIf::kGreater, false}, {ExpireIf::kLess, false},
  };
  for (const auto& row : table) {
    Mutation expire{.kind = Kind::kExpire, .key = "k"};
    expire.expires_at = {5000};
    expire.expire_if = row.condition;
    const Decided decided = Do(expire, Present("v", {5000}));
    EXPECT_EQ(decided.result.applied, row.applies);
    EXPECT_EQ(decided.effect, "none");
  }
}

TEST(StringRules, ExpireInThePastDeletes) {
  Mutation expire{.kind = Kind::kExpire, .key = "k"};
  expire.expires_at = {999};
  EXPECT_EQ(Do(expire, Present("v")).effect, "delete");
  EXPECT_TRUE(Do(expire, Present("v")).result.applied);
  expire.expires_at = OneWrite::kNow;
  EXPECT_EQ(Do(expire, Present("v")).effect, "delete");
  expire.expires_at = {1001};
  EXPECT_EQ(Do(expire, Present("v")).effect, "set v until 1001");
  expire.expires_at = {999};
  expire.expire_if = ExpireIf::kGreater;
  EXPECT_EQ(Do(expire, Present("v", {5000})).effect, "none");
}

TEST(StringRules, Increment) {
  constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
  constexpr int64_t kMin = std::numeric_limits<int64_t>::min();
  const struct {
    const char* before;  // null: no such key
    int64_t delta;
    StatusCode code;
    int64_t after;
  } table[] = {
      {nullptr, 5, StatusCode::kOk, 5},
      {nullptr, kMin, StatusCode::kOk, kMin},
      {"41", 1, StatusCode::kOk, 42},
      {"-1", 1, StatusCode::kOk, 0},
      {"0", 0, StatusCode::kOk, 0},
      {"9223372036854775806", 1, StatusCode::kOk, kMax},
      {"9223372036854775807", 1, StatusCode::kOutOfRange, 0},
      {"-9223372036854775808", -1, StatusCode::kOutOfRange, 0},
      {"9223372036854775808", 0, StatusCode::kInvalidArgument, 0},
      {"", 1, StatusCode::kInvalidArgument, 0},
      {"abc", 1, StatusCode::kInvalidArgument, 0},
      {" 1", 1, StatusCode::kInvalidArgument, 0},
      {"1 ", 1, StatusCode::kInvalidArgument, 0},
      {"+1", 1, StatusCode::kInvalidArgument, 0},
      {"1.0", 1, StatusCode::kInvalidArgument, 0},
      {"007", 1, StatusCode::kInvalidArgument, 0},
      {"-0", 1, StatusCode::kInvalidArgument, 0},
  };
  for (const auto& row : table) {
    Mutation mutation{.kind = Kind::kIncrement, .key = "k"};
    mutation.delta = row.delta;
    const Decided decided =
        Do(mutation, row.before == nullptr ? kAbsent : Present(row.before, {9000}));
    EXPECT_EQ(decided.code, row.code) << row.before;
    if (row.code != StatusCode::kOk) {
      EXPECT_EQ(decided.effect, "none");
      continue;
    }
    EXPECT_EQ(decided.result.integer, row.after);
    EXPECT_EQ(decided.effect,
              "set " + std::to_string(row.after) + (row.before == nullptr ? "" : " until 9000"))
        << "the expiry stays";
  }
}

// The answers are those of Redis 7.0.
TEST(StringRules, IncrementFloat) {
  const struct {
    const char* before;
    double delta;
    StatusCode code;
    const char* after;
  } table[] = {
      {nullptr, 0.5, StatusCode::kOk, "0.5"},
      {"10.5", 0.1, StatusCode::kOk, "10.6"},
      {"3", -5, StatusCode::kOk, "-2"},
      {"5e3", 1, StatusCode::kOk, "5001"},
      {"99999", 1, StatusCode::kOk, "100000"},  // not 1e+05
      {"9e18", 0, StatusCode::kOk, "9000000000000000000"},
      {"0.1", 0.2, StatusCode::kOk, "0.3"},
      {"1.1", 2.2, StatusCode::kOk, "3.3"},
      {"9007199254740992", 1, StatusCode::kOk, "9007199254740993"},
      {"9223372036854775807", 1, StatusCode::kOk, "9223372036854775808"},
      {"+1.5", 1, StatusCode::kOk, "2.5"},
      {".5", 0, StatusCode::kOk, "0.5"},
      {"007.", 0, StatusCode::kOk, "7"},
      {"0x10", 1, StatusCode::kOk, "17"},
      {"1e19", 0, StatusCode::kOk, "10000000000000000000"},
      {"0", 1e-7, StatusCode::kOk, "0.0000001"},
      {"0", 1e-17, StatusCode::kOk, "0.00000000000000001"},
      {"0", -1e-18, StatusCode::kOk, "0"},
      {"-0", -0.0, StatusCode::kOk, "0"},
      {"1e-4940", 1, StatusCode::kOk, "1"},  // subnormal
      {"1", INFINITY, StatusCode::kOutOfRange, ""},
      {"inf", 1, StatusCode::kOutOfRange, ""},
      {"inf", -INFINITY, StatusCode::kOutOfRange, ""},
      {"1", NAN, StatusCode::kInvalidArgument, ""},
      {"nan", 1, StatusCode::kInvalidArgument, ""},
      {"1e5000", 1, StatusCode::kInvalidArgument, ""},
      {"1e-5000", 1, StatusCode::kInvalidArgument, ""},
      {"1,5", 1, StatusCode::kInvalidArgument, ""},
      {"1e", 1, StatusCode::kInvalidArgument, ""},
      {"+-1", 1, StatusCode::kInvalidArgument, ""},
      {" 1", 1, StatusCode::kInvalidArgument, ""},
      {"1 ", 1, StatusCode::kInvalidArgument, ""},
      {"", 1, StatusCode::kInvalidArgument, ""},
  };
  for (const auto& row : table) {
    Mutation mutation{.kind = Kind::kIncrementFloat, .key = "k"};
    mutation.delta_float = row.delta;
    const Decided decided = Do(mutation, row.before == nullptr ? kAbsent : Present(row.before));
    EXPECT_EQ(decided.code, row.code) << row.before;
    EXPECT_EQ(decided.effect,
              row.code == StatusCode::kOk ? std::string("set ") + row.after : "none");
    if (row.code == StatusCode::kOk) {
      EXPECT_EQ(decided.result.real, std::stod(row.after));
    }
  }
}

// Regression test: a sum could be longer than max_value_bytes.
TEST(StringRules, ASumIsNoLongerThanAnyOtherValue) {
  for (const Kind kind : {Kind::kIncrement, Kind::kIncrementFloat}) {
    const Mutation mutation{.kind = kind, .key = "k", .delta = 1, .delta_float = 1};
    EXPECT_EQ(Do(mutation, Present("99"), {1, 2}).code, StatusCode::kInvalidArgument);
    EXPECT_EQ(Do(mutation, Present("98"), {1, 2}).code, StatusCode::kOk);
  }
}

TEST(StringRules, AppendAndSetRange) {
  const std::string zeros(3, '\0');
  const struct {
    Kind kind;
    uint64_t offset;
    std::string value;
    const char* before;
    StatusCode code;
    std::string effect;
    uint64_t size;
  } table[] = {
      {Kind::kAppend, 0, "cd", "ab", StatusCode::kOk, "set abcd", 4},
      {Kind::kAppend, 0, "cd", nullptr, StatusCode::kOk, "set cd", 2},
      {Kind::kAppend, 0, "", nullptr, StatusCode::kOk, "set ", 0},
      {Kind::kAppend, 0, std::string(19, 'x'), "ab", StatusCode::kInvalidArgument, "none", 0},
      {Kind::kSetRange, 1, "XY", "abcd", StatusCode::kOk, "set aXYd", 4},
      {Kind::kSetRange, 3, "XY", "abcd", StatusCode::kOk, "set abcXY", 5},
      {Kind::kSetRange, 3, "X", nullptr, StatusCode::kOk, "set " + zeros + "X", 4},
      {Kind::kSetRange, 9, "", "abcd", StatusCode::kOk, "none", 4},
      {Kind::kSetRange, 9, "", nullptr, StatusCode::kOk, "none", 0},
      {Kind::kSetRange, 19, "X", "a", StatusCode::kOk, "set a" + std::string(18, '\0') + "X", 20},
      {Kind::kSetRange, 20, "X", "a", StatusCode::kInvalidArgument, "none", 0},
  };
  for (const auto& row : table) {
    Mutation mutation{.kind = row.kind, .key = "k", .value = row.value};
    mutation.offset = row.offset;
    const Decided decided = Do(mutation, row.before == nullptr ? kAbsent : Present(row.before));
    EXPECT_EQ(decided.code, row.code) << row.value << " at " << row.offset;
    EXPECT_EQ(decided.effect, row.effect);
    if (row.code == StatusCode::kOk) {
      EXPECT_EQ(decided.result.size, row.size);
    }
  }
}

TEST(StringRules, KeysAndValuesHaveTheirLimits) {
  const std::string ten(10, 'k');
  const std::string eleven(11, 'k');
  const std::string twenty_one(21, 'v');
  const auto valid = [](const Mutation& mutation) {
    return Do(mutation, Present("v")).code == StatusCode::kOk;
  };
  EXPECT_TRUE(valid({.key = ten, .value = std::string_view(twenty_one).substr(1)}));
  EXPECT_TRUE(valid({.key = ""}));
  EXPECT_FALSE(valid({.key = eleven}));
  EXPECT_FALSE(valid({.key = "k", .value = twenty_one}));
  EXPECT_FALSE(valid({.kind = Kind::kSetRange, .key = "k", .value = "v", .offset = UINT64_MAX}));
  EXPECT_TRUE(valid({.kind = Kind::kSetRange, .key = "k", .offset = 21}));
  EXPECT_TRUE(valid({.kind = Kind::kRename, .key = "k", .value = ten}));
  EXPECT_FALSE(valid({.kind = Kind::kRename, .key = "k", .value = eleven}));
  EXPECT_TRUE(valid({.kind = Kind::kRename, .key = "k", .value = ""}));
}

}  // namespace
}  // namespace vigil::engine
