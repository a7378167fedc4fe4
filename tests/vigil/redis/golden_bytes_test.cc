// What a replica's Redis port sends to the master, and the answer, in the bytes of version 0.6.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "engine/types/invocation.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/forwarding.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::golden_bytes_test {
namespace {

// A port, and a job with one command.
struct Port {
  Port() {
    AddAllCommands(service.commands());
    const std::vector<std::string_view> words = {"hgetall", "k"};
    job.queue.Add(*service.commands().Find(words[0]), words);
  }

  const std::unique_ptr<Node> node = Node::Open({}).value();
  Service service{node.get(), {}};
  OwnedRun job{
      .context = {.service = service, .database = 2}, .protocol = 3, .reply_bytes_max = 1000};
};

TEST(GoldenBytes, OfAForwardedJob) {
  Port port;
  ASSERT_TRUE(port.service.commands().Rename({{.values = {"get", "fetch"}}}).ok());
  const auto user = std::make_shared<acl::User>("ann");
  ASSERT_FALSE(user->Apply(SplitAtSpaces("~k* +@all")));
  port.job.context.user = user;
  const auto watch = [&](Transaction& data) {
    port.job.queue.Watch(WatchKey(data, {"w", {3}}));
    return absl::OkStatus();
  };
  ASSERT_TRUE(port.node->Update({}, watch, {.all_keys = true}).ok());

  std::string request;
  const auto serve = [&](Transaction& data, auto, std::string_view bytes) {
    request = bytes;
    return RunForwarded(port.service, data, bytes);
  };
  const Subscription serving =
      Hooks(*port.node).RegisterProcedure("__vigil__:redis-2", serve).value();
  const auto answer = std::make_shared<std::promise<absl::StatusOr<CallResult>>>();
  ASSERT_TRUE(Forward(
      port.job, Ack::kMemory, absl::Seconds(20),
      [answer](absl::StatusOr<CallResult> called) { answer->set_value(std::move(called)); }));
  EXPECT_EQ(TakeAnswer(port.job, answer->get_future().get()).value().error, "");
  EXPECT_EQ(absl::BytesToHexString(request),
            "0402d00f02017706000002020768676574616c6c02016b0000177e6b2a207265"
            "7365746368616e6e656c73202b40616c6c020367657402056665746368000361"
            "6e6e");
  EXPECT_EQ(port.job.queue.results().first_database, 2);
  EXPECT_EQ(port.job.queue.results().replies, "%0\r\n");
}

// A real answer has the time that each command took, so this one is written by hand.
TEST(GoldenBytes, OfTheAnswerToAForwardedJob) {
  const std::vector<std::tuple<int, int64_t, size_t>> commands = {{3, 6, 5}};
  const std::vector<std::pair<std::string, std::string>> messages = {{"channel", "message"}};
  const std::vector<std::string> again = {"blpop"};
  const std::vector<std::pair<acl::Denial::Reason, std::string>> denials = {
      {acl::Denial::kChannel, "denied"}};
  CallResult called;
  called.value = engine::TupleOf(std::tuple(2, std::string("+OK\r\n"), commands), true, messages,
                                 std::optional(std::tuple(absl::Milliseconds(7), again)), denials);
  EXPECT_EQ(absl::BytesToHexString(called.value),
            "04052b4f4b0d0a02060c0a000202076368616e6e656c076d6573736167650002"
            "0e0205626c706f700002040664656e69656400");

  Port port;
  EXPECT_EQ(TakeAnswer(port.job, called).value().error, "");
  const CommandQueue::Results& results = port.job.queue.results();
  EXPECT_EQ(results.first_database, 2);
  EXPECT_EQ(results.replies, "+OK\r\n");
  EXPECT_EQ(results.commands, commands);
  const Context::Effects& effects = port.job.context.effects;
  EXPECT_TRUE(effects.published);
  EXPECT_EQ(effects.local_messages, messages);
  EXPECT_EQ(effects.block.value().timeout, absl::Milliseconds(7));
  EXPECT_EQ(effects.block.value().again, again);
  EXPECT_EQ(effects.denials, denials);
}

}  // namespace
}  // namespace vigil::redis::golden_bytes_test
