// chaos: the supervisor of a chaos run. It runs three nodes in three processes, each with a network
// and a disk of its own, under a steady load, and injects faults. See --help.
#include <algorithm>
#include <cstdint>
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
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/disk.h"
#include "tests/cluster/chaos/group.h"
#include "tests/cluster/chaos/power_supply.h"
#include "tests/cluster/chaos/scenario.h"
#include "tests/cluster/chaos/writers.h"
#include "tests/support/process/event_loop.h"
#include "tests/support/process/flags.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/network.h"
#include "tests/support/process/node_protocol.h"
#include "tests/support/process/sandbox.h"
#include "tests/support/process/workspace.h"

namespace vigil::chaos {
namespace {

constexpr int kNodes = 3;
constexpr int kWrongOptions = 2;
constexpr int kInterrupted = 130;  // what a shell reports after Ctrl-C

struct Flags {
  bool help = false;
  bool loopback = false;
  int seconds = 60;
  int failovers = 0;
  uint64_t seed = 0;
  std::string faults;
  std::string dir;
  absl::Duration longest = ScenarioOptions().longest;
  int writes_per_second = 600;
};

process::FlagSet Declare(Flags& f) {
  process::FlagSet flags;
  flags.Add("help", &f.help, "Prints this.");
  flags.Add("seconds", &f.seconds, 1, 86'400,
            "Duration of the faults, which go on until 1,000 writes are acknowledged. "
            "The checks take additional time.");
  flags.Add("failovers", &f.failovers, 0, 1'000'000,
            "Runs until there were this many failovers; 0: no such limit.");
  flags.Add("seed", &f.seed,
            "Determines the faults, their targets and their order, but not "
            "their exact timing; 0: random. With an even seed the group has a "
            "memory limit, and is nearly full.");
  flags.Add("faults", &f.faults, "NAME,...",
            absl::StrCat("Only these, and each at least once, of ",
                         absl::StrJoin(Scenario::AllKinds(), ", "), "."));
  flags.Add("longest", &f.longest, absl::Milliseconds(200), absl::Minutes(10),
            "Limit for each fault. Nodes consider each other down after 0.5 s.");
  flags.Add("loopback", &f.loopback, "Uses the loopback device instead of network namespaces.");
  flags.Add("writes-per-second", &f.writes_per_second, 3, 100'000, "Limit for each node.");
  flags.Add("dir", &f.dir, "DIR", "An empty or new folder for logs, which is kept.");
  return flags;
}

int Complain(const absl::Status& status, int exit_status) {
  std::fprintf(stderr, "chaos: %s\n", status.ToString().c_str());
  return exit_status;
}

// Creates a network in a sandbox, or on the loopback device if the machine does not allow a
// sandbox. `sandbox` tells which.
absl::StatusOr<std::unique_ptr<process::Network>> MakeNetwork(const Flags& flags,
                                                              const std::string& folder,
                                                              bool& sandbox) {
  if (flags.loopback) return process::MakeLoopback(kNodes);
  absl::Status possible = process::EnterSandbox();
  sandbox = possible.ok();
  if (sandbox) {
    auto network = process::MakeNamespaces(kNodes, folder);
    if (network.ok()) return network;
    possible = network.status();
  }
  PrintEvent(absl::StrCat("No namespaces here (", std::string(possible.message()),
                          "): using the loopback device, without network faults."));
  return process::MakeLoopback(kNodes);
}

void PrintWrong(const Results& results) {
  constexpr size_t kShown = 30;
  std::vector<std::string> wrong = results.wrong;
  wrong.insert(wrong.end(), results.plain.violations.begin(), results.plain.violations.end());
  wrong.insert(wrong.end(), results.verdict.violations.begin(), results.verdict.violations.end());
  for (size_t i = 0; i < wrong.size() && i < kShown; ++i)
    std::fprintf(stderr, "WRONG %s\n", wrong[i].c_str());
  if (wrong.size() > kShown) std::fprintf(stderr, "and %zu more\n", wrong.size() - kShown);
}

absl::Status CheckFaults(const Flags& flags) {
  if (flags.faults.empty()) return absl::OkStatus();
  const std::vector<std::string> known = Scenario::AllKinds();
  const std::vector<std::string> wanted = absl::StrSplit(flags.faults, ',');
  for (const std::string& name : wanted) {
    if (std::find(known.begin(), known.end(), name) != known.end()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("--faults: \"", name, "\" is not one of ", absl::StrJoin(known, ", ")));
  }
  return absl::OkStatus();
}

// `arguments` are the command-line arguments from which `flags` was parsed.
int Supervise(Flags flags, const std::vector<std::string>& arguments) {
  if (flags.seed == 0) flags.seed = std::random_device()();
  PrintEvent(absl::StrCat("seed ", flags.seed));

  // The order matters: these are destroyed in reverse, so that all processes have ended before
  // their disks are unmounted, and the disks are unmounted before the folder is removed.
  process::EventLoop loop;
  const auto workspace = process::Workspace::Create(flags.dir);
  if (!workspace.ok()) return Complain(workspace.status(), kWrongOptions);
  const std::string& folder = (*workspace)->path();
  bool sandbox = false;
  const auto network = MakeNetwork(flags, folder, sandbox);
  if (!network.ok()) return Complain(network.status(), EXIT_FAILURE);
  Disks disks;
  for (int node = 0; node < kNodes; ++node) {
    auto disk = Disk::Make(folder + "/" + process::NodeName(node) + "/disk", sandbox);
    if (!disk.ok()) return Complain(disk.status(), EXIT_FAILURE);
    disks.push_back(*std::move(disk));
  }
  PowerSupply power(folder + "/power");
  if (absl::Status s = power.Boot(); !s.ok()) return Complain(s, EXIT_FAILURE);
  Results results{.network = (*network)->has_faults() ? "namespaces" : "loopback",
                  .seed = flags.seed,
                  .memory_limit = flags.seed % 2 == 0};
  Group group(loop, **network,
              {.folder = folder,
               .data_dir = "disk/data",
               .application =
                   process::Encode(WriterOptions{flags.writes_per_second, results.memory_limit})},
              results);

  ScenarioOptions options{.time = absl::Seconds(flags.seconds), .longest = flags.longest};
  if (flags.failovers > 0) {
    options.time = absl::InfiniteDuration();
    options.failovers = static_cast<uint64_t>(flags.failovers);
  }
  if (!flags.faults.empty()) options.kinds = absl::StrSplit(flags.faults, ',');
  Scenario scenario(group, **network, disks, power, results, flags.seed, options);

  const absl::Status status = scenario.Run();
  if (absl::IsCancelled(status)) return Complain(status, kInterrupted);
  if (!status.ok()) results.wrong.push_back(status.ToString());
  const bool passed = results.passed();
  if (!passed) {
    group.PrintLogs(/*lines=*/40);  // the folder is removed soon
    PrintWrong(results);
    PrintEvent(absl::StrCat("chaos: ", status.ToString()));
    // If the arguments contain --seed=0, the last --seed wins.
    PrintEvent(absl::StrCat("again: tests/cluster/run ", absl::StrJoin(arguments, " "), " --seed ",
                            flags.seed));
  }
  std::printf("%s\n", Json(results).c_str());
  return passed ? EXIT_SUCCESS : EXIT_FAILURE;
}

int Main(const std::vector<std::string>& arguments) {
  if (process::IsNodeProcess(arguments)) {
    return RunNodeProcess(process::Decode<process::NodeConfig>(arguments[1]).value(),
                          process::Decode<WriterOptions>(arguments[2]).value());
  }
  Flags flags;
  const process::FlagSet declared = Declare(flags);
  if (absl::Status s = declared.Parse(arguments); !s.ok()) return Complain(s, kWrongOptions);
  if (absl::Status s = CheckFaults(flags); !s.ok()) return Complain(s, kWrongOptions);
  if (flags.help) {
    std::printf("usage: tests/cluster/run [OPTION...]\n\n%s", declared.Help().c_str());
    return EXIT_SUCCESS;
  }
  return Supervise(std::move(flags), arguments);
}

}  // namespace
}  // namespace vigil::chaos

int main(int argc, char** argv) {
  return vigil::chaos::Main(std::vector<std::string>(argv + 1, argv + argc));
}
