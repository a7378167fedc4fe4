// Tests of Reporter and StandardErrorLog: no logger holds up whoever logs.
#include "vigil/internal/watch/reporter.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <future>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/support/fakes/no_new_threads.h"

namespace vigil {
namespace {

// Blocks the first call until it is opened.
class Turnstile {
 public:
  void Pass() {
    if (std::exchange(passed_, true)) return;
    entered_.set_value();
    opened_.get_future().wait();
  }
  void AwaitEntry() { entered_.get_future().wait(); }
  void Open() { opened_.set_value(); }

 private:
  bool passed_ = false;
  std::promise<void> entered_;
  std::promise<void> opened_;
};

class ReporterTest : public testing::Test {
 protected:
  ReporterTest() {
    options_.logger = [this](LogSeverity, std::string_view line) {
      if (line == "block") turnstile_.Pass();
      if (line == "throw") throw std::runtime_error("from the logger");
      lines_.emplace_back(line);
    };
  }

  Options options_;
  Turnstile turnstile_;
  std::vector<std::string> lines_;
};

TEST_F(ReporterTest, ASlowLoggerLosesTheOldestLinesAndIsToldWhenItCatchesUp) {
  const Reporter reporter(options_);
  const Logger log = reporter.logger();
  log(LogSeverity::kNotice, "block");
  turnstile_.AwaitEntry();
  for (size_t i = 0; i < Reporter::kLinesMax + 7; ++i) log(LogSeverity::kNotice, std::to_string(i));
  EXPECT_EQ(reporter.dropped_lines(), 7u);
  turnstile_.Open();
  reporter.Close(absl::InfiniteDuration());
  ASSERT_EQ(lines_.size(), Reporter::kLinesMax + 2);
  for (size_t i = 0; i < Reporter::kLinesMax; ++i) EXPECT_EQ(lines_[1 + i], std::to_string(7 + i));
  EXPECT_THAT(lines_.back(), testing::StartsWith("dropped 7 log lines"));
}

TEST_F(ReporterTest, ALineForWhichTheLoggerThrowsCountsAsDropped) {
  const Reporter reporter(options_);
  reporter.logger()(LogSeverity::kNotice, "throw");
  reporter.Flush(absl::InfiniteDuration());
  reporter.logger()(LogSeverity::kNotice, "next");
  reporter.Close(absl::InfiniteDuration());
  EXPECT_THAT(lines_, testing::ElementsAre(testing::StartsWith("dropped 1 "), "next"));
  EXPECT_EQ(reporter.dropped_lines(), 1u);
}

TEST_F(ReporterTest, ALoggerThatBlocksIsLeftBehindAndGetsNothingMore) {
  const Reporter reporter(options_);
  reporter.logger()(LogSeverity::kNotice, "block");
  reporter.logger()(LogSeverity::kNotice, "waiting");
  turnstile_.AwaitEntry();
  reporter.Close(absl::ZeroDuration());
  reporter.logger()(LogSeverity::kNotice, "late");
  turnstile_.Open();
  reporter.Flush(absl::InfiniteDuration());
  EXPECT_THAT(lines_, testing::ElementsAre("block"));
}

TEST_F(ReporterTest, LinesWaitWhileTheSystemRefusesAThread) {
  const Reporter reporter(options_);
  {
    const NoNewThreads limit;
    reporter.logger()(LogSeverity::kNotice, "kept");
    reporter.Flush(absl::InfiniteDuration());
    EXPECT_TRUE(lines_.empty());
  }
  reporter.Close(absl::InfiniteDuration());
  EXPECT_THAT(lines_, testing::ElementsAre("kept"));
}

TEST_F(ReporterTest, OnProgressMayBlockAndThrowAndStillGetsTheLastReport) {
  uint64_t keys = 0;
  options_.on_progress = [&](const TaskStatus& work) {
    turnstile_.Pass();
    keys = work.keys;
    throw std::runtime_error("from on_progress");
  };
  const Reporter reporter(options_);
  TaskStatus work;
  for (work.keys = 1; work.keys <= 1000; ++work.keys) reporter.on_progress()(work);
  turnstile_.Open();
  reporter.Close(absl::InfiniteDuration());
  EXPECT_EQ(keys, 1000u);
}

TEST(Reporter, WithoutALoggerWarningsGoToStandardError) {
  Options options;
  options.node_id = "a";
  const Reporter reporter(options);
  testing::internal::CaptureStderr();
  reporter.logger()(LogSeverity::kNotice, "all is well");
  reporter.logger()(LogSeverity::kWarning, "the disk is full");
  reporter.Close(absl::InfiniteDuration());
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "vigil a: warning: the disk is full\n");
}

class StandardErrorLogTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(pipe(pipe_), 0); }
  void TearDown() override {
    for (const int end : pipe_) close(end);
  }

  // Returns how many were written. On another thread, whose signal mask may change.
  int Write(StandardErrorLog& log, int lines, MonoTime now) {
    int written = 0;
    std::thread([&] {
      for (int i = 0; i < lines; ++i) written += log.Write("line", now);
    }).join();
    return written;
  }

  int pipe_[2] = {-1, -1};
};

TEST_F(StandardErrorLogTest, GetsTenLinesAMinute) {
  StandardErrorLog log("", pipe_[1]);
  const MonoTime begin{1};
  EXPECT_EQ(Write(log, 100, begin), 10);
  EXPECT_EQ(Write(log, 100, begin + absl::Seconds(59)), 0);
  EXPECT_EQ(Write(log, 100, begin + absl::Seconds(60)), 10);
}

TEST_F(StandardErrorLogTest, DoesNotWaitForAFullPipe) {
  fcntl(pipe_[1], F_SETFL, O_NONBLOCK);
  const std::string page(4096, 'x');
  while (write(pipe_[1], page.data(), page.size()) > 0) {
  }
  fcntl(pipe_[1], F_SETFL, 0);
  StandardErrorLog log("", pipe_[1]);
  EXPECT_EQ(Write(log, 1, {}), 0);
}

TEST_F(StandardErrorLogTest, SurvivesAPipeWithoutAReader) {
  close(std::exchange(pipe_[0], -1));
  StandardErrorLog log("", pipe_[1]);
  EXPECT_EQ(Write(log, 1, {}), 0);
}

TEST_F(StandardErrorLogTest, DoesNotWriteToAFileThatReusesTheClosedDescriptor) {
  fcntl(pipe_[1], F_SETFD, FD_CLOEXEC);
  StandardErrorLog log("", pipe_[1]);
  EXPECT_EQ(Write(log, 1, {}), 0);
}

}  // namespace
}  // namespace vigil
