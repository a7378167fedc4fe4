// Runs a part of a test in a process of its own, which may find that this machine cannot run it.
#ifndef VIGIL_TESTS_CLUSTER_FRESH_PROCESS_H_
#define VIGIL_TESTS_CLUSTER_FRESH_PROCESS_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "tests/support/process/sandbox.h"

namespace vigil::test {

inline constexpr int kSkippedStatus = 77;  // as in Automake

// In the process of ExpectExitsCleanly: has the test reported as skipped.
[[noreturn]] inline void ExitAsSkipped(const std::string& why) {
  std::cerr << why << std::flush;
  std::_Exit(kSkippedStatus);
}

inline void EnterSandboxOrSkip() {
  const absl::Status entered = process::EnterSandbox();
  if (!entered.ok()) ExitAsSkipped(std::string(entered.message()));
}

// In the process of ExpectExitsCleanly, where GoogleTest prints no failures: prints them, and
// returns the exit status.
inline int PrintFailures() {
  const auto& result = *testing::UnitTest::GetInstance()->current_test_info()->result();
  for (int i = 0; i < result.total_part_count(); ++i) std::cerr << result.GetTestPartResult(i);
  return result.Failed() ? 1 : 0;
}

// Runs the test anew in a fresh process, up to this call, and there `body`, which must exit with
// status 0, or call ExitAsSkipped. A skip does not end the caller.
inline void ExpectExitsCleanly(const std::function<void()>& body) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  bool skipped = false;
  const auto ended = [&](int status) {
    skipped = testing::ExitedWithCode(kSkippedStatus)(status);
    return skipped || status == 0;
  };
  std::string why;
  const testing::Matcher<const std::string&> printed = testing::Truly([&](const std::string& text) {
    why = text;
    return true;
  });
  EXPECT_EXIT(body(), ended, printed);
  if (skipped) GTEST_SKIP() << why;
}

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_FRESH_PROCESS_H_
