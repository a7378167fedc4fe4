// Runs seeds; see tests/simulation/run --help.
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/each_seed.h"
#include "tests/simulation/seeded.h"
#include "tests/simulation/simulation.h"

namespace vigil::simulation {
namespace {

struct Arguments {
  uint64_t first = 1;
  uint64_t seeds = 1;
  bool trace = false;
  bool list = false;
  std::string bug;
  std::vector<std::string> faults;
};

bool Parse(int argc, char** argv, Arguments& arguments) {
  for (int i = 1; i < argc; ++i) {
    const std::string_view flag = argv[i];
    if (flag == "--list") {
      arguments.list = true;
      continue;
    }
    if (i + 1 == argc) return false;
    const char* const value = argv[++i];
    if (flag == "--seed") {
      arguments.first = std::strtoull(value, nullptr, 10);
    } else if (flag == "--seeds") {
      arguments.seeds = std::strtoull(value, nullptr, 10);
    } else if (flag == "--trace") {
      arguments.trace = std::string_view(value) != "0";
    } else if (flag == "--bug") {
      arguments.bug = value;
    } else if (flag == "--faults") {
      if (!FaultProfile{}.Force(value)) return false;
      arguments.faults.emplace_back(value);
    } else {
      return false;
    }
  }
  return true;
}

void List() {
  for (const seeded::Bug& bug : seeded::Bugs()) {
    std::printf("%s (pitfall %s)\n    %s\n", bug.name.c_str(), bug.pitfall.c_str(),
                bug.what.c_str());
  }
}

// False: there is no such bug.
bool Choose(const Arguments& arguments, Simulation::Options& options) {
  options.faults = arguments.faults;
  if (arguments.bug.empty()) return true;
  for (const seeded::Bug& bug : seeded::Bugs()) {
    if (bug.name != arguments.bug) continue;
    seeded::chosen = bug.name;
    options.faults.insert(options.faults.end(), bug.faults.begin(), bug.faults.end());
    return true;
  }
  return false;
}

// The command that runs this seed again, with a trace.
std::string Replay(const Arguments& arguments, uint64_t seed) {
  std::string command = absl::StrCat("tests/simulation/run --seed ", seed, " --trace 1");
  if (!arguments.bug.empty()) absl::StrAppend(&command, " --bug ", arguments.bug);
  for (const std::string& kind : arguments.faults) absl::StrAppend(&command, " --faults ", kind);
  return command;
}

struct Sum {
  Outcome of;
  uint64_t violations = 0;

  void Add(const Outcome& run) {
    of.operations += run.operations;
    of.digest = of.digest * 31 + run.digest;
    of.reads += run.reads;
    of.changes += run.changes;
    of.messages += run.messages;
    of.transactions += run.transactions;
    of.acknowledged += run.acknowledged;
    of.promotions += run.promotions;
    of.dropped += run.dropped;
    of.full_syncs += run.full_syncs;
    of.resumed_syncs += run.resumed_syncs;
    of.rewinds += run.rewinds;
    for (const auto& [kind, times] : run.faults) of.faults[kind] += times;
    violations += run.violation.empty() ? 0 : 1;
  }
};

std::string Json(const Arguments& arguments, const Sum& sum) {
  std::string faults;
  for (const auto& [kind, times] : sum.of.faults) {
    absl::StrAppend(&faults, faults.empty() ? "" : ",", "\"", kind, "\":", times);
  }
  return absl::StrCat(
      "{\"seeds\":", arguments.seeds, ",\"bug\":\"", arguments.bug,
      "\",\"operations\":", sum.of.operations, ",\"reads\":", sum.of.reads,
      ",\"changes\":", sum.of.changes, ",\"messages\":", sum.of.messages,
      ",\"transactions\":", sum.of.transactions, ",\"acknowledged\":", sum.of.acknowledged,
      ",\"promotions\":", sum.of.promotions, ",\"dropped\":", sum.of.dropped,
      ",\"full_syncs\":", sum.of.full_syncs, ",\"resumed_syncs\":", sum.of.resumed_syncs,
      ",\"rewinds\":", sum.of.rewinds, ",\"digest\":", sum.of.digest, ",\"faults\":{", faults,
      "},\"violations\":", sum.violations, "}");
}

// A crash is a failure, too, and its seed replays it. snprintf is not promised to work here, but
// the process ends in any case.
void TellSeed(int signal) {
  char line[64];
  const int bytes = std::snprintf(line, sizeof(line), "crashed; replay with --seed %llu\n",
                                  static_cast<unsigned long long>(EachSeed::running));
  std::ignore = write(STDERR_FILENO, line, static_cast<size_t>(bytes));
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

int Run(const Arguments& arguments) {
  for (const int signal : {SIGABRT, SIGSEGV}) std::signal(signal, TellSeed);
  Simulation::Options options{.trace = arguments.trace ? stderr : nullptr};
  if (!Choose(arguments, options)) {
    std::fprintf(stderr, "no such bug: %s\n", arguments.bug.c_str());
    return 2;
  }
  Sum sum;
  const auto add = [&](uint64_t seed, const Outcome& outcome) {
    sum.Add(outcome);
    if (outcome.violation.empty()) return true;
    std::fprintf(stderr, "seed %llu: %s\n  %s\n", static_cast<unsigned long long>(seed),
                 outcome.violation.c_str(), Replay(arguments, seed).c_str());
    return true;
  };
  EachSeed::Run(arguments.first, arguments.seeds, options, add);
  std::printf("%s\n", Json(arguments, sum).c_str());
  return sum.violations == 0 ? 0 : 1;
}

}  // namespace
}  // namespace vigil::simulation

int main(int argc, char** argv) {
  vigil::simulation::Arguments arguments;
  if (!vigil::simulation::Parse(argc, argv, arguments)) return 2;
  if (arguments.list) {
    vigil::simulation::List();
    return 0;
  }
  return vigil::simulation::Run(arguments);
}
