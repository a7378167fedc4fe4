// Scenarios that need a process of their own: they exit, fork or lower limits.
#ifndef VIGIL_TESTS_CLUSTER_GUEST_PROCESS_SCENARIO_H_
#define VIGIL_TESTS_CLUSTER_GUEST_PROCESS_SCENARIO_H_

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tests/cluster/fresh_process.h"
#include "tests/cluster/live_group.h"
#include "tests/support/fakes/test_authority.h"
#include "tests/support/temp_dir.h"
#include "vigil/vigil.h"

namespace vigil::guest_process {

// Ends a process that hangs, by SIGALRM.
inline constexpr unsigned kPatienceSeconds = 60;

// Calls exit(). The status is 1 if an expectation has failed in this process.
[[noreturn]] inline void ExitWithVerdict() {
  const testing::TestResult& result =
      *testing::UnitTest::GetInstance()->current_test_info()->result();
  for (int i = 0; i < result.total_part_count(); ++i) {
    const testing::TestPartResult& part = result.GetTestPartResult(i);
    std::fprintf(stderr, "line %d: %s\n", part.line_number(), part.message());
  }
  std::exit(result.Failed() ? 1 : 0);
}

// Dies if that fails.
inline std::unique_ptr<Node> MustOpen(const Options& options) {
  auto node = Node::Open(options);
  if (node.ok()) return *std::move(node);
  std::fprintf(stderr, "Open: %s\n", node.status().ToString().c_str());
  std::abort();
}

// Writes the files, whose names begin with `prefix`.
inline TlsOptions TlsFiles(const test::TestAuthority& authority, const std::string& prefix) {
  const TlsOptions tls{.certificate_file = prefix + ".crt",
                       .key_file = prefix + ".key",
                       .ca_file = prefix + ".ca",
                       .reload_period = absl::Milliseconds(100)};
  const auto issued = authority.Issue("member");
  std::ofstream(tls.certificate_file) << issued.certificate;
  std::ofstream(tls.key_file) << issued.key;
  std::ofstream(tls.ca_file) << authority.certificate();
  return tls;
}

// A death test runs the test anew in a fresh process, up to its scenario. The environment tells
// that process the folder of this one.
class ProcessScenario : public testing::Test {
 protected:
  static constexpr char kFolderVariable[] = "VIGIL_SCENARIO_FOLDER";

  ProcessScenario() {
    if (std::getenv(kFolderVariable) == nullptr)
      setenv(kFolderVariable, own_.emplace().path().c_str(), 1);
    folder_ = std::getenv(kFolderVariable);
  }
  ~ProcessScenario() override { unsetenv(kFolderVariable); }

  // Expects a fresh process to run `scenario` and exit with status 0.
  static void InFreshProcess(const std::function<void()>& scenario) {
    test::ExpectExitsCleanly([&] {
      alarm(kPatienceSeconds);
      scenario();
      ExitWithVerdict();
    });
  }

  // A group of one with a directory. It can be opened again by any process.
  static Options Alone(const std::string& folder) {
    Options options = test::OptionsOf({1}, 0, folder);
    options.members[0].address = "unix:" + folder + "/socket";
    return options;
  }
  Options Alone() const { return Alone(folder_); }

  std::string folder_;

 private:
  std::optional<TempDir> own_;
};

}  // namespace vigil::guest_process

#endif  // VIGIL_TESTS_CLUSTER_GUEST_PROCESS_SCENARIO_H_
