// Three nodes in three processes, real data, a steady load, and a master that is killed again and
// again. --help says how to use it, README.md what it shows.
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "examples/three_node_demo/cluster.h"
#include "examples/three_node_demo/input.h"
#include "examples/three_node_demo/interactive.h"
#include "examples/three_node_demo/options.h"
#include "examples/three_node_demo/scenario.h"
#include "examples/three_node_demo/screen.h"
#include "examples/three_node_demo/workload.h"
#include "tests/support/process/event_loop.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/network.h"
#include "tests/support/process/node_protocol.h"
#include "tests/support/process/workspace.h"

namespace vigil::demo {
namespace {

constexpr int kWrongOptions = 2;
constexpr int kInterrupted = 130;  // what a shell reports after Ctrl-C
// Of each log after a failure, because the folder is removed soon.
constexpr size_t kLogLines = 15;

int Complain(const absl::Status& status, int exit_status) {
  std::fprintf(stderr, "three_node_demo: %s\n", std::string(status.message()).c_str());
  return exit_status;
}

// Refuses a broken input before anything starts. A machine without a package database just has
// nothing to load, but a file that the user has named must exist.
absl::Status CheckInput(DemoOptions& options) {
  const auto input = ReadInput(options.input);
  if (input.ok()) return absl::OkStatus();
  if (absl::IsNotFound(input.status()) && options.input == kPackageDatabase) {
    options.input.clear();
    return absl::OkStatus();
  }
  return absl::Status(input.status().code(), absl::StrCat("--input: ", input.status().message()));
}

absl::StatusOr<Outcome> Play(const DemoOptions& options, Cluster& cluster, Screen& screen) {
  Scenario scenario(options, cluster, screen);
  if (absl::Status s = scenario.Begin(); !s.ok()) return s;
  const absl::Status played =
      options.interactive ? Interactive(cluster, screen).Play() : scenario.PlayRounds();
  if (!played.ok()) return played;
  return scenario.End();
}

int Supervise(DemoOptions options) {
  if (absl::Status s = CheckInput(options); !s.ok()) return Complain(s, kWrongOptions);
  if (options.seed == 0) options.seed = std::random_device()();

  std::unique_ptr<Console> console;
  if (options.interactive) {
    auto opened = Console::Open();
    if (!opened.ok()) return Complain(opened.status(), kWrongOptions);
    console = *std::move(opened);
  }
  // These are destroyed from the last to the first, so that no process writes into a folder that is
  // being removed.
  process::EventLoop loop;
  const auto workspace = process::Workspace::Create(options.dir);
  if (!workspace.ok()) return Complain(workspace.status(), kWrongOptions);
  const auto network = process::MakeLoopback(options.nodes);
  if (!network.ok()) return Complain(network.status(), EXIT_FAILURE);
  Screen screen(options.plain);
  const WorkloadOptions workload{
      options.input, options.down_after,       options.writers,    options.writes_per_second,
      options.seed,  IsPlanned(options.fault), options.memory_only};
  Cluster cluster(loop, **network,
                  {.folder = (*workspace)->path(), .application = process::Encode(workload)},
                  screen);

  const absl::StatusOr<Outcome> outcome = Play(options, cluster, screen);
  if (!outcome.ok()) {
    const bool cancelled = absl::IsCancelled(outcome.status());
    if (!cancelled) cluster.PrintLogs(kLogLines);
    return Complain(outcome.status(), cancelled ? kInterrupted : EXIT_FAILURE);
  }
  if (!outcome->passed()) cluster.PrintLogs(kLogLines);
  std::printf("\n%s%s\n", Summary(*outcome).c_str(), Json(*outcome).c_str());
  return outcome->passed() ? EXIT_SUCCESS : EXIT_FAILURE;
}

int Main(const std::vector<std::string>& arguments) {
  if (process::IsNodeProcess(arguments)) {
    return RunNodeProcess(process::Decode<process::NodeConfig>(arguments[1]).value(),
                          process::Decode<WorkloadOptions>(arguments[2]).value());
  }
  auto options = ParseDemoOptions(arguments);
  if (!options.ok()) return Complain(options.status(), kWrongOptions);
  if (options->help) {
    std::printf("%s", DemoHelp().c_str());
    return EXIT_SUCCESS;
  }
  return Supervise(*std::move(options));
}

}  // namespace
}  // namespace vigil::demo

int main(int argc, char** argv) {
  return vigil::demo::Main(std::vector<std::string>(argv + 1, argv + argc));
}
