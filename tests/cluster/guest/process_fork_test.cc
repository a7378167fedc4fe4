// A process that forks while a node is open.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "tests/cluster/guest/process_scenario.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::guest_process {
namespace {

using ProcessFork = ProcessScenario;

pid_t Fork(const std::function<void()>& child) {
  const pid_t pid = fork();
  if (pid != 0) return pid;
  alarm(kPatienceSeconds / 2);
  child();
  ExitWithVerdict();
}

// 0: it has exited with status 0.
int WaitStatusOf(pid_t pid) {
  int status = -1;
  waitpid(pid, &status, 0);
  return status;
}

MATCHER(IsRefusedForTheFork, "") {
  return absl::IsFailedPrecondition(arg) &&
         arg.ToString().find("opened before fork") != std::string::npos;
}

void ExpectEveryCallIsRefused(Node& node, const std::string& folder) {
  const absl::Duration t = absl::Seconds(1);
  Async& async = node.async();
  for (const absl::Status& status : {
           node.Set("k", "child").status(),
           node.FlushAll().status(),
           node.Get("k").status(),
           node.Get("k", Freshness::Linearizable()).status(),
           node.GetPinned("k").status(),
           node.GetRange("k", 0, 1).status(),
           node.Inspect("k").status(),
           node.TimeToLive("k").status(),
           node.Scan().status(),
           node.RandomKey().status(),
           node.admin().Backup(folder + "/backup"),
           node.admin().UpdateSecurity({}),
           node.admin().AddMember("b"),
           node.admin().Failover(),
           node.admin().AddReadReplica("b"),
           node.admin().RemoveMember("a"),
           node.admin().ReplaceMember("a", "b"),
           node.Watch({}, [](const ChangeBatch&) {}).status(),
           node.status().health,
           async.Set("k", "child").Then(nullptr).status(),
           async.Read(Freshness::Linearizable(), nullptr, t).Then(nullptr).status(),
           node.Exists("k").status(),
           node.GetMany({"k"}).status(),
           node.KeyCount().status(),
           node.ForEach([](std::string_view, const Value&) { ADD_FAILURE(); }),
       }) {
    EXPECT_THAT(status, IsRefusedForTheFork());
  }
  node.OnRole([](const RoleView&) { ADD_FAILURE(); }).Cancel();
  EXPECT_EQ(node.role().role, NodeRole::kReplica);
  EXPECT_THAT(node.role().reason, testing::HasSubstr("opened before fork"));
}

TEST_F(ProcessFork, TheChildIsRefusedAndExitsAndTheParentIsUnharmed) {
  InFreshProcess([&] {
    std::unique_ptr<Node> node = MustOpen(Alone());
    ASSERT_TRUE(node->Set("k", "parent").ok());
    std::atomic<bool> over{false};
    std::thread writer([&] {  // holds locks at some of the forks
      while (!over) node->Increment("n", 1).IgnoreError();
    });
    for (int i = 0; i < 10; ++i) {
      EXPECT_EQ(WaitStatusOf(Fork([&] {
                  ExpectEveryCallIsRefused(*node, folder_);
                  if (i % 2 == 0) node.reset();
                })),
                0);
    }
    over = true;
    writer.join();
    EXPECT_TRUE(node->Set("after", "", {.ack = Ack::kDisk}).ok());
    EXPECT_TRUE(std::filesystem::exists(folder_ + "/socket"));
    EXPECT_THAT(Node::Open(Alone()).status().ToString(), testing::HasSubstr("in use"));
  });
  const auto node = MustOpen(Alone());
  EXPECT_EQ(node->Get("k").value().data, "parent");
  EXPECT_TRUE(node->Exists("after").value());
}

TEST_F(ProcessFork, TheChildMayDropItsHandlesWhileACallbackRuns) {
  InFreshProcess([&] {
    const auto node = MustOpen(Alone());
    ASSERT_TRUE(node->Set("k", std::string(1 << 20, 'v')).ok());
    PinnedValue pinned = node->GetPinned("k").value();
    ASSERT_TRUE(node->Delete("k").ok());
    const AsyncOperation waiting =
        node->async().List("jobs").PopFront({.wait = absl::Minutes(1)}).Then([](const auto&) {});
    std::promise<void> entered, forked;
    Subscription roles = node->OnRole([&, first = true](const auto&) mutable {
      if (!std::exchange(first, false)) return;
      entered.set_value();
      forked.get_future().wait();
    });
    entered.get_future().wait();
    EXPECT_EQ(WaitStatusOf(Fork([&] {
                EXPECT_EQ(pinned.data(), std::string(1 << 20, 'v'));
                pinned = {};
                waiting.Cancel();
                roles.Cancel();
              })),
              0);
    forked.set_value();
  });
}

TEST_F(ProcessFork, TheChildOpensNodesOnlyIfTheLibrariesAreUnused) {
  InFreshProcess([&] {
    EXPECT_EQ(WaitStatusOf(Fork([&] { MustOpen(Alone()); })), 0);
    const auto node = MustOpen(Alone());
    ASSERT_TRUE(node->Set("k", "v").ok());
    ASSERT_TRUE(node->admin().Backup(folder_ + "/backup").ok());
    EXPECT_EQ(WaitStatusOf(Fork([&] {
                Options other = test::OptionsOfGroup(1, "")[0];
                EXPECT_THAT(Node::Open(other).status(), IsRefusedForTheFork());
                other.data_dir = folder_ + "/other";
                EXPECT_THAT(RestoreBackup(folder_ + "/backup", other).status(),
                            IsRefusedForTheFork());
              })),
              0);
  });
}

process::UniqueFd ConnectTo(const std::string& path) {
  process::UniqueFd client(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
  path.copy(name.sun_path, sizeof(name.sun_path) - 1);
  EXPECT_EQ(connect(client.get(), reinterpret_cast<sockaddr*>(&name), sizeof(name)), 0);
  return client;
}

TEST_F(ProcessFork, AChildKeepsNeitherDirectoryNorSocketsOfAKilledParent) {
  InFreshProcess([&] {
    int control[2];
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, control), 0);
    char byte = 0;
    const auto signal_to = [&](int end) { return write(end, "", 1) == 1; };
    const auto await = [&](int end) { return read(end, &byte, 1) == 1; };
    const pid_t parent = Fork([&] {
      close(control[0]);
      const auto node = MustOpen(Alone());
      signal_to(control[1]);
      await(control[1]);
      Fork([&] {
        signal_to(control[1]);
        await(control[1]);  // until the scenario ends
        _exit(0);
      });
      for (;;) pause();
    });
    close(control[1]);
    ASSERT_TRUE(await(control[0]));
    const process::UniqueFd peer = ConnectTo(folder_ + "/socket");
    ASSERT_TRUE(await(peer.get()));  // accepted: gRPC sends its settings
    ASSERT_TRUE(signal_to(control[0]) && await(control[0]));
    kill(parent, SIGKILL);
    WaitStatusOf(parent);

    while (recv(peer.get(), &byte, 1, MSG_DONTWAIT) == 1) continue;
    EXPECT_EQ(recv(peer.get(), &byte, 1, MSG_DONTWAIT), 0);  // closed
    EXPECT_EQ(Node::Open(Alone()).status(), absl::OkStatus());
  });
}

std::set<std::string> InheritedByExec() {
  std::set<std::string> files;
  for (const auto& each : std::filesystem::directory_iterator("/proc/self/fd")) {
    if (fcntl(std::stoi(each.path().filename()), F_GETFD) == 0)
      files.insert(std::filesystem::read_symlink(each));
  }
  return files;
}

TEST_F(ProcessFork, ProgramsCanBeStartedAndInheritNoDescriptor) {
  const std::set<std::string> before = InheritedByExec();
  test::LiveGroup group(2);
  ASSERT_TRUE(group.master().Set("k", "v", {.ack = Ack::kQuorum}).ok());
  EXPECT_EQ(InheritedByExec(), before);
  EXPECT_EQ(WEXITSTATUS(std::system("exit 7")), 7);
  EXPECT_EQ(WaitStatusOf(Fork([] { execlp("true", "true", nullptr); })), 0);
  EXPECT_TRUE(group.master().Set("k", "w", {.ack = Ack::kQuorum}).ok());
}

}  // namespace
}  // namespace vigil::guest_process
