// Several openers of one directory, within one process. The nodes keep their data in memory, so
// that ThreadSanitizer can run this. tests/install/c_test.py has real processes and directories.
#include "vigil/c/shared_node.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <list>
#include <string>
#include <thread>
#include <vector>

#include "engine/base/listen.h"
#include "tests/support/nodes.h"
#include "tests/support/temp_dir.h"
#include "vigil/c/option_lines.h"

namespace vigil::c {
namespace {

using Verb = ApiRequest::Verb;
using test::Eventually;
using testing::HasSubstr;

class SharedDirectory : public testing::Test {
 protected:
  ~SharedDirectory() override {
    for (SharedNode& node : nodes_) node.Close().IgnoreError();
  }

  SharedNode& New(const std::string& lines = "") {
    return nodes_.emplace_back(
        NodeConfig{lines, ParseOptionLines(lines).value(), dir_});
  }
  SharedNode& Opened() {
    SharedNode& node = New();
    EXPECT_EQ(node.Open(absl::Minutes(1)), absl::OkStatus());
    return node;
  }
  // The result, or the error.
  static std::string Call(SharedNode& node, Verb verb,
                          std::string_view value = {},
                          const RequestOptions& options = {
                              .timeout = absl::Minutes(1)}) {
    std::string result;
    const absl::Status status = node.Run({verb, options, "k", value},
                                         [&](auto bytes) { result = bytes; });
    return status.ok() ? result : status.ToString();
  }
  static bool IsReceipt(const std::string& text) {
    return LogPosition::Parse(text).has_value();
  }

  const TempDir temp_;
  std::string dir_ = temp_.path();
  std::list<SharedNode> nodes_;
};

TEST_F(SharedDirectory, TheSecondOpenerAttachesAndGetsTheOwnersAnswers) {
  SharedNode &owner = Opened(), &attached = Opened();
  EXPECT_TRUE(owner.is_owner() && !attached.is_owner());
  EXPECT_EQ(Call(attached, Verb::kGet), Call(owner, Verb::kGet));
  for (const std::string& value : {std::string(), std::string(1 << 20, '\0')}) {
    EXPECT_PRED1(IsReceipt, Call(attached, Verb::kSet, value));
    EXPECT_EQ(Call(owner, Verb::kGet), value);
    EXPECT_EQ(Call(attached, Verb::kGet), value);
  }
  RequestOptions on_disk;
  ASSERT_TRUE(on_disk.Set("ack", "disk").ok());
  EXPECT_THAT(Call(owner, Verb::kSet, "v", on_disk), HasSubstr("INVALID"));
  EXPECT_EQ(Call(attached, Verb::kSet, "v", on_disk),
            Call(owner, Verb::kSet, "v", on_disk));
  EXPECT_THAT(Call(attached, Verb::kMetrics), HasSubstr("vigil_keys"));
}

TEST_F(SharedDirectory, OtherOptionsAreRefused) {
  Opened();
  EXPECT_THAT(New("max_memory 64mb").Open(absl::Minutes(1)).ToString(),
              HasSubstr("max_memory '0', not '67108864'"));
}

TEST_F(SharedDirectory, AnIdleProcessTakesOverUnlessItHasStoppedItsStandby) {
  SharedNode &owner = Opened(), &leaving = Opened(), &next = Opened();
  leaving.StopStandby();
  ASSERT_TRUE(owner.Close().ok());
  EXPECT_TRUE(Eventually([&] { return next.is_owner(); }));
  EXPECT_PRED1(IsReceipt, Call(leaving, Verb::kSet, "v"));
  ASSERT_TRUE(next.Close().ok());
  EXPECT_THAT(Call(leaving, Verb::kSet, "v", {.timeout = {}}),
              HasSubstr("nothing was applied"));
  EXPECT_TRUE(std::filesystem::is_empty(dir_));
}

TEST_F(SharedDirectory, AnOwnerThatClosesLeavesNoWriteUnknown) {
  SharedNode* owner = &Opened();
  SharedNode& attached = Opened();
  attached.StopStandby();
  std::atomic<int> writes = 0;
  const auto write = [&](const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++writes)
      EXPECT_PRED1(IsReceipt, Call(attached, Verb::kSet, "v"));
  };
  const std::jthread one(write), two(write);
  for (int change = 0; change < 10; ++change) {
    for (const int before = writes; writes < before + 10;)
      std::this_thread::yield();
    EXPECT_TRUE(owner->Close().ok());
    owner = &Opened();
  }
}

TEST_F(SharedDirectory, CloseWaitsForATakeoverThatAnotherThreadIsStopping) {
  std::atomic<bool> begun = false, may_end = false;
  SharedNode& owner = Opened();
  SharedNode& next = nodes_.emplace_back(NodeConfig{"", {}, dir_}, [&] {
    begun = true;
    while (!may_end) std::this_thread::yield();
  });
  ASSERT_TRUE(next.Open(absl::Minutes(1)).ok() && owner.Close().ok());
  EXPECT_TRUE(Eventually([&] { return begun.load(); }));
  {
    const std::jthread stopping([&] { next.StopStandby(); });
    const std::jthread closing([&] { next.Close().IgnoreError(); });
    for (int i = 0; i < 1000; ++i) std::this_thread::yield();
    may_end = true;
  }
  EXPECT_FALSE(next.is_owner());
}

TEST_F(SharedDirectory, ALongPathAndAStaleSocketFileDoNoHarm) {
  dir_ += "/" + std::string(200, 'd');
  std::filesystem::create_directory(dir_);
  std::ofstream(dir_ + "/redis.sock") << "garbage";
  Opened();
  EXPECT_PRED1(IsReceipt, Call(Opened(), Verb::kSet, "v"));
}

TEST_F(SharedDirectory, AWriteWhoseAnswerIsLostIsUnknownAndAReadIsRepeated) {
  const auto lock = OwnerLock::TryAcquire(dir_).value();
  const Descriptor listener =
      ListenOnUnixSocket(dir_ + "/redis.sock", std::nullopt).value();
  fcntl(listener.get(), F_SETFL, 0);
  // For each connection, the answers to its commands. It ends in place of an empty one.
  const std::string ok = "*2\r\n:0\r\n$0\r\n\r\n";
  const std::vector<std::vector<std::string>> script = {
      {"HTTP/1.1 400\r\n"},
      {ok},                 // Open
      {ok, ""},             // the first write
      {ok, "garbage\r\n"},  // the second
      {ok, ""},
      {ok, "*3\r\n:0\r\n$0\r\n\r\n$1\r\nv\r\n"}};  // the read
  const std::jthread dying([&] {
    for (const auto& answers : script) {
      const Descriptor client(accept(listener.get(), nullptr, nullptr));
      for (const std::string& answer : answers) {
        char command[1024];
        EXPECT_GT(recv(client.get(), command, sizeof command, 0), 0);
        send(client.get(), answer.data(), answer.size(), MSG_NOSIGNAL);
      }
    }
  });
  SharedNode& attached = Opened();
  attached.StopStandby();
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(Call(attached, Verb::kSet, "v"),
                testing::ContainsRegex("^DEADLINE_EXCEEDED.*unknown"));
  EXPECT_EQ(Call(attached, Verb::kGet), "v");
}

}  // namespace
}  // namespace vigil::c
