// Tests of how many threads a node has, and of a logger that takes its time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/live_node.h"
#include "tests/support/fakes/memory_storage.h"
#include "tests/support/fakes/no_new_threads.h"
#include "tests/support/temp_dir.h"
#include "vigil/internal/node/node_impl.h"

namespace vigil::guest_threads {

using test::Eventually;
using test::LiveGroup;
using test::OptionsOfGroup;

// The threads that were started since it was made, except for gRPC's: their number depends on its
// version, and on the number of cores.
class NewThreads {
 public:
  std::vector<std::string> names() const {
    std::vector<std::string> names;
    for (const auto& [id, name] : All()) {
      const bool ours = name.starts_with("vigil") || name.starts_with("rocks");
      if (ours && !before_.contains(id)) names.push_back(name);
    }
    return names;
  }
  size_t count() const { return names().size(); }
  std::string text() const { return absl::StrJoin(names(), " "); }

 private:
  static std::map<std::string, std::string> All() {
    std::map<std::string, std::string> all;
    for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
      std::ifstream(task.path() / "comm") >> all[task.path().filename()];
    }
    return all;
  }

  const std::map<std::string, std::string> before_ = All();
};

absl::Status SetAsync(Node& node, const SetOptions& options) {
  const auto answer = std::make_shared<std::promise<absl::Status>>();
  const AsyncOperation begun =
      node.async().Set("k", "v", options).Then([answer](const auto& result) {
        answer->set_value(result.status());
      });
  return begun.accepted() ? answer->get_future().get() : begun.status();
}

// A member has 6 at rest; RocksDB has a timer for the whole
// process. gRPC 1.51 adds 7 or 8 on two cores.
constexpr size_t kThreadsOfThree = 3 * 6 + 1;

TEST(Threads, AGroupsThreadsEndWhenTheirWorkIsDone) {
  const NewThreads threads;
  LiveGroup group(3, [](Options& o) { o.sentinel = {}; });
  for (size_t i = 0; i < 3; ++i) {
    Node& node = *group.live(i);
    const auto watch = node.Watch({}, [](const ChangeBatch&) {});
    for (const Ack ack : {Ack::kMemory, Ack::kDisk, Ack::kQuorum}) {
      EXPECT_TRUE(node.Set("k", "v", {.ack = ack}).ok());
      EXPECT_TRUE(SetAsync(node, {.ack = ack}).ok());
    }
  }
  EXPECT_TRUE(Eventually([&] { return threads.count() <= kThreadsOfThree; })) << threads.text();
}

TEST(Threads, APrivateStoreHasTwoThreadsPlusOneForCallbacks) {
  const NewThreads threads;
  const auto node = Node::Open({});
  ASSERT_TRUE(node.ok()) << node.status();
  ASSERT_TRUE((*node)->Set("k", "v", {.ttl = absl::Minutes(1)}).ok());
  EXPECT_TRUE((*node)->Get("k").ok());
  ASSERT_TRUE(Eventually([&] { return threads.count() <= 2; })) << threads.text();
  EXPECT_TRUE(SetAsync(**node, {}).ok());
  EXPECT_LE(threads.count(), 3u) << threads.text();
}

TEST(Threads, WritesContinueOrAreRefusedWhileThreadCreationFails) {
  const NewThreads threads;
  const TempDir dir;
  const auto opened = Node::Open({.data_dir = dir.path()});
  ASSERT_TRUE(opened.ok()) << opened.status();
  Node& node = **opened;
  const auto has = [&](const char* name) { return threads.text().find(name) != std::string::npos; };
  ASSERT_TRUE(node.Set("k", "v", {.ack = Ack::kDisk}).ok());
  ASSERT_TRUE(Eventually(
      [&] { return !has("vigil-flush") && !has("vigil-sync") && !has("vigil-callback"); }));
  {
    const NoNewThreads limit;
    EXPECT_TRUE(node.Set("k", "v", {.ack = Ack::kQuorum}).ok());
    EXPECT_TRUE(node.Set("k", "v", {.ack = Ack::kDisk}).ok());
    EXPECT_TRUE(absl::IsResourceExhausted(SetAsync(node, {})));
  }
  EXPECT_TRUE(SetAsync(node, {.ack = Ack::kDisk}).ok());
}

TEST(SlowLogger, NeitherTheLoggerNorOnEventDelaysAFailover) {
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future();
  std::atomic<bool> blocks[3] = {};
  std::vector<std::unique_ptr<Node>> nodes;
  for (Options& options : OptionsOfGroup(3, "")) {
    const auto block = [&, i = nodes.size()](const auto&...) {
      if (blocks[i]) released.wait();
    };
    options.logger = block;
    options.on_event = block;
    auto node = Node::Open(options);
    ASSERT_TRUE(node.ok()) << node.status();
    nodes.push_back(*std::move(node));
  }
  for (const auto& node : nodes) {
    ASSERT_TRUE(node->Set("k", "v", {.ack = Ack::Replicas(2)}).ok());
  }
  const auto master = static_cast<size_t>(nodes[0]->role().master[0] - 'a');
  for (size_t i = 0; i < 3; ++i) blocks[i] = i != master;
  nodes[master].reset();
  const auto written =
      nodes[(master + 1) % 3]->Set("k", "v", {.ack = Ack::kQuorum, .timeout = absl::Seconds(20)});
  EXPECT_TRUE(written.ok()) << written.status();
  release.set_value();
}

TEST(SlowLogger, GetsTheLinesOfAFailedOpen) {
  const TempDir folder;
  LiveGroup owner_of_the_port(1);
  Options options = owner_of_the_port.options(0);
  options.data_dir = folder.path() + "/other";
  std::string log;
  options.logger = [&](LogSeverity, std::string_view line) {
    absl::SleepFor(absl::Milliseconds(100));
    log += line;
  };
  EXPECT_FALSE(Node::Open(options).ok());
  EXPECT_THAT(log, testing::HasSubstr("data loaded"));
}

TEST(SlowLogger, GetsTheLastLineOfANodeWhoseDiskHangs) {
  const auto disk = std::make_shared<engine::MemoryDisk>();
  Options options = OptionsOfGroup(1, "/unused")[0];
  options.close_timeout = absl::Milliseconds(100);
  const auto told = std::make_shared<std::atomic<bool>>(false);
  options.logger = [told](LogSeverity, std::string_view line) {
    if (line.find("was not done in time") != line.npos) *told = true;
  };
  auto node = NodeImpl::Open(options, {}, [disk](const auto&...) {
    return std::make_unique<engine::MemoryStorage>(disk);
  });
  ASSERT_TRUE(node.ok()) << node.status();
  disk->Hang(true);
  node->reset();
  EXPECT_TRUE(*told);
  disk->Hang(false);
  EXPECT_TRUE(Eventually([&] { return disk.use_count() == 1; }));
}

}  // namespace vigil::guest_threads
