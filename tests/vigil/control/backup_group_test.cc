// Tests of backups on a hanging disk: no caller waits longer than its deadline, and each gets an
// error.
#include <gtest/gtest.h>

#include <future>
#include <stop_token>
#include <thread>

#include "tests/replication/engine_group.h"
#include "vigil/internal/tasks/blocking_task.h"

namespace vigil {
namespace {

using replication::EngineGroup;

// A node whose disk hangs during the whole test.
class HangingBackup : public testing::Test {
 protected:
  void SetUp() override {
    group_.Bootstrap();
    group_[0].disk->Hang(true);
  }
  // Let the disk answer before the objects that use it are destroyed.
  void TearDown() override {
    group_[0].disk->Hang(false);
    backups_.StopAndAwait();
  }
  absl::Status BackUp(const Limit& limit) {
    return backups_.Do(limit, [this](const Limit& until) {
      return group_[0].engine->Backup("/unused", {}, until);
    });
  }

  ExclusiveTask backups_{"vigil-backup", "backup"};
  EngineGroup group_{replication::GroupOptions{.members = 1}};
};

// The backup hangs in a disk operation, which cannot be interrupted.
TEST_F(HangingBackup, EndsAtItsDeadlineAndHoldsTheNextOneOffUntilTheDiskAnswers) {
  const absl::Status late = BackUp(Limit::In(absl::Milliseconds(20)));
  EXPECT_TRUE(absl::IsDeadlineExceeded(late)) << late;
  EXPECT_TRUE(absl::IsUnavailable(BackUp({})));
  group_[0].disk->Hang(false);
  while (absl::IsUnavailable(BackUp({}))) std::this_thread::yield();
}

// The backup first waits until the log is written.
TEST_F(HangingBackup, EndsAtItsDeadlineWhileTheLogIsNotWritten) {
  group_[0].Set("k", "v");
  const absl::Status late = BackUp(Limit::In(absl::Milliseconds(20)));
  EXPECT_TRUE(absl::IsDeadlineExceeded(late)) << late;
  std::stop_source stop;
  std::thread other([&] { stop.request_stop(); });
  absl::Status cancelled;
  do {
    cancelled = BackUp({.stop = stop.get_token()});
  } while (absl::IsUnavailable(cancelled));
  EXPECT_TRUE(absl::IsCancelled(cancelled)) << cancelled;
  other.join();
  group_[0].disk->Hang(false);
}

TEST_F(HangingBackup, ConsecutiveBackupsNeverConflict) {
  group_[0].disk->Hang(false);
  for (int i = 0; i < 1000; ++i) EXPECT_FALSE(absl::IsUnavailable(BackUp({})));
}

TEST_F(HangingBackup, IsCancelledByItsToken) {
  std::stop_source stop;
  std::thread other([&] { stop.request_stop(); });
  EXPECT_TRUE(absl::IsCancelled(BackUp({.stop = stop.get_token()})));
  other.join();
  group_[0].disk->Hang(false);
  while (absl::IsUnavailable(BackUp({}))) std::this_thread::yield();
}

TEST_F(HangingBackup, TheEndOfTheNodeAnswersCallersWithoutWaitingForTheDisk) {
  std::promise<void> begun;
  auto result = std::async(std::launch::async, [&] {
    return backups_.Do({}, [&](const Limit& limit) {
      begun.set_value();
      return group_[0].engine->Backup("/unused", {}, limit);
    });
  });
  begun.get_future().wait();
  backups_.Stop();
  EXPECT_TRUE(absl::IsCancelled(result.get()));
  EXPECT_TRUE(absl::IsCancelled(BackUp({})));
  TearDown();  // the task uses `begun`
}

}  // namespace
}  // namespace vigil
