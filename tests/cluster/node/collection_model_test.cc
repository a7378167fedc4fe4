// Random calls on collections, each on a random way to the data, compared with ReferenceStore.
#include <gtest/gtest.h>

#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <string_view>

#include "tests/support/collections/reference_store.h"
#include "tests/support/group.h"
#include "vigil/internal/access.h"
#include "vigil/internal/api/deferred.h"
#include "vigil/internal/hooks.h"

namespace vigil {

struct WholeTuple {
  std::string bytes;
};
template <>
inline void internal::Outcome::ReadInto(WholeTuple& result) const {
  result.bytes = tuple.view();
}

}  // namespace vigil

namespace vigil::test {
namespace {

// A master and a replica, with real disks.
class NodeCollectionModel : public testing::Test {
 protected:
  using Answer = engine::ReferenceStore::Answer;
  static constexpr absl::Duration kLong = absl::Seconds(30);

  static uint64_t Seed() {
    const char* const wanted = std::getenv("VIGIL_SEED");
    return wanted == nullptr ? 1 : std::strtoull(wanted, nullptr, 10);
  }
  static bool Writes(std::string_view rule) {
    return engine::MadeCall{.value = std::string(rule)}.has(engine::Rule::kWrites);
  }
  static internal::Request RequestOf(const KeyName& key, std::string_view rule,
                                     absl::Duration timeout = kLong) {
    internal::Request request = engine::RequestOf({.kind = engine::Mutation::Kind::kRule,
                                                   .database = static_cast<uint8_t>(key.database),
                                                   .key = key.name,
                                                   .value = rule});
    if (!Writes(rule)) request.command().kind = internal::Command::Kind::kRead;
    request.command().timeout = timeout;
    return request;
  }
  static Answer TupleOf(const absl::StatusOr<WholeTuple>& tuple) {
    return tuple.ok() ? Answer(tuple->bytes) : tuple.status();
  }
  static Answer Send(Transaction& to, absl::Span<const KeyName> keys, std::string_view rule) {
    return TupleOf(internal::Access::Execute<WholeTuple>(
        to, RequestOf(keys[0], rule, internal::Access::Resolve(to, std::nullopt))));
  }
  // The zeros at the end of a tuple may be left out.
  static std::string TextOf(const Answer& answer) {
    if (!answer.ok()) return std::string(answer.status().message());
    return answer->substr(0, answer->find_last_not_of('\0') + 1);
  }

  Answer Do(Node& node, const KeyName& key, const std::string& rule) {
    const uint64_t way = random_.Uniform(4);
    if (way == 0) {
      const auto called = node.Call("rule", {key}, rule, {.timeout = kLong});
      return called.ok() ? Answer(called->value) : called.status();
    }
    if (way == 1) {
      Answer answer;
      const auto body = [&](Transaction& t) { return (answer = Send(t, {key}, rule)).status(); };
      const auto updated = node.Update({key}, body, {.timeout = kLong});
      return updated.ok() ? answer : updated.status();
    }
    if (!Writes(rule)) CatchUp(node);
    if (way == 2) return TupleOf(internal::Access::Execute<WholeTuple>(node, RequestOf(key, rule)));
    const auto answer = std::make_shared<std::promise<Answer>>();
    const AsyncOperation begun = Defer<WholeTuple>(node.async(), RequestOf(key, rule).command())
                                     .Then([answer](absl::StatusOr<WholeTuple> tuple) {
                                       answer->set_value(TupleOf(tuple));
                                     });
    return begun.accepted() ? answer->get_future().get() : begun.status();
  }
  static void CatchUp(Node& node) {
    EXPECT_EQ(node.Read(Freshness::Linearizable(), {}, kLong).status(), absl::OkStatus());
  }

  void Step() {
    engine::MadeCall call;
    do {
      call = maker_.NextRule();
    } while (call.rule() != "set.pop" && !engine::ReferenceStore::Predicts(call));
    const Answer actual =
        Do(group_[random_.Uniform(2) == 0], {call.key, {call.database}}, call.value);
    const auto expected = reference_.Do(call, {}, actual.value_or(""));
    ASSERT_EQ(TextOf(actual), TextOf(expected.value())) << call.Text() << "\nVIGIL_SEED=" << Seed();
  }

  Group group_{2,
               OnDisk([](Options& options) { options.sentinel.down_after = absl::Seconds(10); })};
  Random random_{Seed()};
  engine::CallMaker maker_{random_, 0, 1};
  engine::ReferenceStore reference_;
};

TEST_F(NodeCollectionModel, AgreesWithTheModelOnEveryCallPathAndAfterARestart) {
  const auto registered = Hooks(Master(group_)).RegisterProcedure("rule", Send);
  for (int i = 0; i < 1000; ++i) ASSERT_NO_FATAL_FAILURE(Step());
  group_.Restart(group_.replicas()[0]);
  CatchUp(Replica(group_));
  maker_.FavourAType();
  for (int i = 0; i < 1000; ++i) ASSERT_NO_FATAL_FAILURE(Step());
}

}  // namespace
}  // namespace vigil::test
