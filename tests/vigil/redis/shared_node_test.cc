// Several openers of one directory, within one process. The nodes keep their data in memory, so
// that ThreadSanitizer can run this. tests/python/node_test.py has real hosts and directories.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <list>
#include <string>
#include <thread>
#include <vector>

#include "engine/base/listen.h"
#include "tests/support/nodes.h"
#include "tests/support/temp_dir.h"
#include "vigil/c/node_handle.h"
#include "vigil/c/option_lines.h"

namespace vigil::c {
namespace {

using Verb = ApiRequest::Verb;
using testing::HasSubstr;

class SharedDirectory : public testing::Test {
 protected:
  ~SharedDirectory() override {
    for (NodeHandle& node : nodes_) node.Close().IgnoreError();
  }

  NodeHandle& New(const std::string& lines) {
    return nodes_.emplace_back(NodeConfig::Of(lines + "\nsocket_dir " + dir_).value());
  }
  NodeHandle& Opened(const std::string& lines = "") {
    NodeHandle& node = New(lines);
    EXPECT_EQ(node.Open(), absl::OkStatus());
    return node;
  }
  NodeHandle& Attached() { return Opened("shared yes"); }
  // The result, or the error.
  static std::string Call(NodeHandle& node, Verb verb, std::string_view value = {},
                          const RequestOptions& options = {.timeout = absl::Minutes(1)}) {
    std::string result;
    const absl::Status status =
        node.Run({verb, options, "k", value}, [&](auto bytes) { result = bytes; });
    return status.ok() ? result : status.ToString();
  }
  static bool IsReceipt(const std::string& text) { return LogPosition::Parse(text).has_value(); }

  const TempDir temp_;
  std::string dir_ = temp_.path();
  std::list<NodeHandle> nodes_;
};

TEST_F(SharedDirectory, AnAttachedOpenerGetsTheOwnersAnswers) {
  NodeHandle &owner = Opened(), &attached = Attached();
  EXPECT_EQ(Call(attached, Verb::kGet), Call(owner, Verb::kGet));
  for (const std::string& value : {std::string(), std::string(1 << 20, '\0')}) {
    EXPECT_PRED1(IsReceipt, Call(attached, Verb::kSet, value));
    EXPECT_EQ(Call(owner, Verb::kGet), value);
    EXPECT_EQ(Call(attached, Verb::kGet), value);
  }
  RequestOptions on_disk;
  ASSERT_TRUE(on_disk.Set("ack", "disk").ok());
  EXPECT_THAT(Call(owner, Verb::kSet, "v", on_disk), HasSubstr("INVALID"));
  EXPECT_EQ(Call(attached, Verb::kSet, "v", on_disk), Call(owner, Verb::kSet, "v", on_disk));
  EXPECT_THAT(Call(attached, Verb::kMetrics), HasSubstr("vigil_keys"));
}

TEST_F(SharedDirectory, AnOpenerWithOtherOptionsAttachesAndWarns) {
  Opened();
  testing::internal::CaptureStderr();
  Opened("shared yes\nmax_memory 64mb");
  EXPECT_THAT(testing::internal::GetCapturedStderr(), HasSubstr("max_memory '0', not '67108864'"));
}

TEST_F(SharedDirectory, ASecondEmbeddedNodeIsToldToShare) {
  Opened();
  EXPECT_THAT(New("").Open().ToString(), HasSubstr("shared=True"));
}

TEST_F(SharedDirectory, AMissingProgramIsNamed) {
  EXPECT_THAT(New("shared yes").Open().ToString(), HasSubstr("vigil-host: No such file"));
}

TEST_F(SharedDirectory, AnOwnerThatClosesLeavesNoWriteUnknown) {
  NodeHandle* owner = &Opened();
  NodeHandle& attached = Attached();
  std::atomic<int> writes = 0;
  const auto write = [&](const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++writes)
      EXPECT_PRED1(IsReceipt, Call(attached, Verb::kSet, "v"));
  };
  const std::jthread one(write), two(write);
  for (int change = 0; change < 10; ++change) {
    for (const int before = writes; writes < before + 10;) std::this_thread::yield();
    EXPECT_TRUE(owner->Close().ok());
    owner = &Opened();
  }
}

TEST_F(SharedDirectory, ALongPathAndAStaleSocketFileDoNoHarm) {
  dir_ += "/" + std::string(200, 'd');
  std::filesystem::create_directory(dir_);
  ASSERT_TRUE(ListenOnUnixSocket(SocketPath::In(dir_).text, std::nullopt).ok());
  Opened();
  EXPECT_PRED1(IsReceipt, Call(Attached(), Verb::kSet, "v"));
}

TEST_F(SharedDirectory, AWriteWhoseAnswerIsLostIsUnknownAndAReadIsRepeated) {
  const auto lock = OwnerLock::TryAcquire(dir_).value();
  const Descriptor listener = ListenOnUnixSocket(dir_ + "/redis.sock", std::nullopt).value();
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
    Descriptor of_monitor(-1);
    for (const auto& answers : script) {
      Descriptor client(accept(listener.get(), nullptr, nullptr));
      for (const std::string& answer : answers) {
        char command[1024];
        EXPECT_GT(recv(client.get(), command, sizeof command, 0), 0);
        send(client.get(), answer.data(), answer.size(), MSG_NOSIGNAL);
      }
      if (answers == std::vector{ok}) of_monitor = std::move(client);
    }
  });
  NodeHandle& attached = Attached();
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(Call(attached, Verb::kSet, "v"),
                testing::ContainsRegex("^DEADLINE_EXCEEDED.*unknown"));
  EXPECT_EQ(Call(attached, Verb::kGet), "v");
}

}  // namespace
}  // namespace vigil::c
