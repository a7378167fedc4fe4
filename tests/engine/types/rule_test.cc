#include "engine/types/rule.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "engine/command/requests.h"
#include "engine/types/invocation.h"
#include "engine/types/signature.h"
#include "tests/engine/types/one_write.h"
#include "tests/support/collections/call_maker.h"

namespace vigil::engine {
namespace {

TEST(Rules, NoTwoNamesHaveOneNumber) {
  for (const Rule& rule : AllRules())
    EXPECT_EQ(FindRule(internal::RuleId::Of(rule.name)), &rule) << rule.name;
  EXPECT_EQ(FindRule("no such rule"), nullptr);
  EXPECT_EQ(FindRule({}), nullptr);
}

TEST(Signature, RefusesWhatItDoesNotDescribe) {
  const int added = 1;
  const std::vector<std::pair<std::string, double>> list = {{"a", 1}, {"b", 2}};
  const struct {
    const char* signature;
    std::string arguments;
    bool fits;
  } kCases[] = {{"", "", true},
                {"", TupleOf(0), false},
                {"is", TupleOf(-1), true},
                {"is", TupleOf(-1, "a"), true},
                {"is", TupleOf(-1, "a", 0), false},
                {"b", TupleOf(2), false},
                {"2", TupleOf(2), true},
                {"2", TupleOf(3), false},
                {"2", TupleOf(-1), false},
                {"((i)s)b", TupleOf(false, true), true},
                {"((i)s)b", TupleOf(true, std::optional(5), "a", true), true},
                {"[sd]i", TupleOf(list, 5), true},
                {"[sd]", TupleOf(list, 5), false},
                {"[i]", TupleOf(true, 5, Added{7, added}, false), false},
                {"[i{7:b}]", TupleOf(true, 5, Added{7, added}, true, 6, false), true},
                {"[i{7:b}]", TupleOf(true, 5, Added{8, added}, false), false},
                {"i{7:}", TupleOf(5, Added{7, added}), false}};
  for (const auto& each : kCases) {
    EXPECT_EQ(FitsSignature(each.arguments, each.signature), each.fits)
        << "case " << &each - kCases;
  }
}

TEST(Signature, OfEachRuleFitsTheRandomCallsOfTheModels) {
  Random random(1);
  CallMaker maker(random, 0, 1);
  for (int i = 0; i < 5000; ++i) {
    const MadeCall call = maker.Next({1000});
    ASSERT_EQ(CheckArguments(RequestOf(call.mutation()).command()), absl::OkStatus())
        << call.Text();
  }
}

TEST(Signature, IsCheckedForEachCommandOfABatch) {
  const auto check = [](const std::string& commands) {
    return CheckArguments({.rule = internal::kBatchRule, .value = commands}).code();
  };
  const std::string known = TupleOf(internal::SetRequest("k", "v", {}).command());
  const int added = 1;
  EXPECT_EQ(check(known + known), absl::StatusCode::kOk);
  EXPECT_EQ(check(known + TupleOf(Added{7, added}) + known), absl::StatusCode::kUnimplemented);
  internal::Request longer({.rule = "string.append"}, 1);
  EXPECT_EQ(check(known + TupleOf(longer.command())), absl::StatusCode::kUnimplemented);
}

TEST(Rules, NoRuleReadsOrReplacesACollectionHeadOfALaterVersion) {
  const auto with_key = [](internal::Request request, std::string_view key) {
    request.AddKey({key});
    return request;
  };
  internal::Request requests[] = {
      internal::Request({.rule = "hash.get", .key = {"later"}}, "field"),
      internal::Request({.rule = "hash.set", .key = {"later"}}, false, true, "f", "v"),
      internal::SetRequest("later", "v", {}),
      internal::DeleteRequest("later", {}),
      internal::RenameRequest("later", "string", {}),
      internal::RenameRequest("string", "later", {}),
      with_key(internal::Request({.rule = "key.copy", .key = {"later"}}), "new"),
      with_key(internal::Request({.rule = "set.store_union", .key = {"later"}}), "none")};
  SmallBuffer<64> encoded;
  Head{}.EncodeTo(encoded);
  const std::string known(encoded.view());
  const int added = 1;
  const std::string field = TupleOf(Added{7, added});
  for (const std::string& head :
       {known, known + field, field + known, known + TupleOf(1), known + TupleOf(0)}) {
    for (internal::Request& request : requests) {
      OneWrite write({});
      write.present[{0, "later"}] = {.value = head, .type = ValueType::kHash};
      write.present[{0, "string"}] = {.value = "any bytes at all, which are no head"};
      const absl::Status status = write.Run(request.command());
      SCOPED_TRACE(FindRule(request.command().rule)->name);
      EXPECT_EQ(status.code(),
                head == known ? absl::StatusCode::kOk : absl::StatusCode::kUnimplemented);
      EXPECT_TRUE(head == known || write.effects.empty());
    }
  }
}

}  // namespace
}  // namespace vigil::engine
