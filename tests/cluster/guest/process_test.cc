// The working directory and the signals belong to the application.
#include <gtest/gtest.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>

#include "tests/cluster/guest/process_scenario.h"

namespace vigil::guest_process {
namespace {

using ProcessDirectory = ProcessScenario;
using ProcessSignals = ProcessScenario;

TEST_F(ProcessDirectory, RelativePathsOfANodeOutliveChdir) {
  InFreshProcess([&] {
    const test::TestAuthority authority;
    std::filesystem::current_path(folder_);
    Options options = Alone();
    options.data_dir = "a";
    options.security.tls = TlsFiles(authority, "first");
    test::LiveNode node(options);
    std::filesystem::current_path("/proc");

    EXPECT_EQ(test::SetKeys(*node, "k", 12, std::string(1 << 20, 'v'), {.ack = Ack::kDisk}),
              absl::OkStatus());
    EXPECT_EQ(node->admin().Backup(folder_ + "/backup"), absl::OkStatus());
    TlsFiles(authority, folder_ + "/first");
    EXPECT_TRUE(node.AwaitLog("read new certificates")) << node.LogText();

    std::filesystem::current_path(folder_);
    ASSERT_TRUE(node->admin().UpdateSecurity({.tls = TlsFiles(authority, "second")}).ok());
    std::filesystem::remove("second.key");
    std::filesystem::current_path("/proc");
    EXPECT_TRUE(node.AwaitLog(folder_ + "/second.key")) << node.LogText();
  });
  EXPECT_EQ(MustOpen(Alone())->KeyCount().value(), 12u);
}

TEST_F(ProcessDirectory, WorkInProgressOutlivesChdir) {
  InFreshProcess([&] {
    const auto node = MustOpen(Alone());
    ASSERT_TRUE(node->Set("k", "v").ok());
    Options copy = test::OptionsOfGroup(1, "")[0];
    copy.data_dir = "copy";
    // The work begins in the folder. Its first report leaves that.
    const OnProgress leave = [](const TaskStatus&) { std::filesystem::current_path("/proc"); };
    std::filesystem::current_path(folder_);
    ASSERT_TRUE(node->admin().Backup("backup").ok());
    EXPECT_EQ(VerifyBackup("backup", leave).status(), absl::OkStatus());
    std::filesystem::current_path(folder_);
    EXPECT_EQ(RestoreBackup("backup", copy, leave).status(), absl::OkStatus());
    EXPECT_TRUE(std::filesystem::exists(folder_ + "/copy/CURRENT"));
  });
}

TEST_F(ProcessSignals, NoThreadOfANodeTakesASignalThatTheApplicationAwaits) {
  InFreshProcess([&] {
    test::LiveGroup group(2);
    ASSERT_TRUE(group.master().Set("k", "v", {.ack = Ack::kQuorum}).ok());
    sigset_t awaited;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &awaited, nullptr);
    kill(getpid(), SIGTERM);
    int taken = 0;
    sigwait(&awaited, &taken);
    EXPECT_EQ(taken, SIGTERM);
  });
}

TEST_F(ProcessSignals, InterruptedWaitsContinue) {
  InFreshProcess([&] {
    struct sigaction without_restart {};
    without_restart.sa_handler = [](int) {};
    sigaction(SIGUSR1, &without_restart, nullptr);
    sigevent event{};
    event.sigev_notify = SIGEV_SIGNAL;
    event.sigev_signo = SIGUSR1;
    timer_t timer{};
    ASSERT_EQ(timer_create(CLOCK_MONOTONIC, &event, &timer), 0);
    const itimerspec often{{0, 200'000}, {0, 200'000}};
    ASSERT_EQ(timer_settime(timer, 0, &often, nullptr), 0);
    EXPECT_EQ(test::SetKeys(*MustOpen(Alone()), "k", 20, "v", {.ack = Ack::kDisk}),
              absl::OkStatus());
    timer_delete(timer);
  });
}

}  // namespace
}  // namespace vigil::guest_process
