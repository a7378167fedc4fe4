#include "tests/benchmarks/harness/runner.h"

#include <iostream>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "tests/benchmarks/harness/isolated.h"
#include "tests/benchmarks/harness/table.h"
#include "tests/support/process/flags.h"

namespace vigil::bench {
namespace {

class Run {
 public:
  explicit Run(const Settings& settings) : settings_(settings) {}

  bool Wanted(const std::string& row) const { return absl::StrContains(row, settings_.row); }

  void Measure(const Measurement& measurement) {
    const auto wanted = [this](const std::string& row) { return Wanted(row); };
    absl::StatusOr<std::string> text = RunIsolated([&] {
      Report report(wanted);
      measurement.measure(settings_, report);
      return report.Encode();
    });
    Report report(wanted);
    if (text.ok()) report.Decode(*text);
    for (const RowSpec& spec : measurement.rows) {
      if (Wanted(spec.name)) Take(spec, report, text.status());
    }
  }

  int ExitStatus(bool strict) const { return failed_ || (strict && missed_) ? 1 : 0; }
  const std::vector<Row>& rows() const { return rows_; }

 private:
  void Take(const RowSpec& spec, const Report& report, const absl::Status& status) {
    const auto numbers = report.numbers().find(spec.name);
    if (numbers == report.numbers().end()) {
      const auto reason = report.left_out().find(spec.name);
      if (reason != report.left_out().end()) {
        std::cerr << spec.name << ": left out: " << reason->second << std::endl;
      } else {
        std::cerr << spec.name << ": failed: " << status << std::endl;
        failed_ = true;
      }
      return;
    }
    rows_.push_back({spec, numbers->second});
    std::cout << rows_.back().Json() << std::endl;
    if (!rows_.back().Ok().value_or(true)) missed_ = true;
  }

  const Settings& settings_;
  std::vector<Row> rows_;
  bool failed_ = false;
  bool missed_ = false;
};

}  // namespace

int RunSuite(int argc, char** argv, const std::vector<std::vector<Measurement> (*)()>& suite) {
  Settings settings;
  bool strict = false;
  bool list = false;
  process::FlagSet flags;
  flags.Add("row", &settings.row, "NAME", "Only rows whose name contains NAME.");
  flags.Add("quick", &settings.quick, "Fewer keys, rounds and seconds: to see that it runs.");
  flags.Add("strict", &strict, "Exit with 1 if a target is missed.");
  flags.Add("dir", &settings.dir, "DIR", "Where data goes; not a tmpfs.");
  flags.Add("list", &list, "Print the names of the rows.");
  if (!flags.Parse({argv + 1, argv + argc}).ok()) {
    std::cerr << "options:\n" << flags.Help();
    return 2;
  }
  std::vector<Measurement> measurements;
  for (const auto& group : suite) {
    for (Measurement& m : group()) measurements.push_back(std::move(m));
  }
  Run run(settings);
  bool any = false;
  for (const Measurement& m : measurements) {
    bool wanted = false;
    for (const RowSpec& spec : m.rows) {
      if (!run.Wanted(spec.name)) continue;
      wanted = true;
      if (list) std::cout << spec.name << "\n";
    }
    any = any || wanted;
    if (wanted && !list) run.Measure(m);
  }
  if (!any) {
    std::cerr << "no row contains " << settings.row << "; see --list\n";
    return 2;
  }
  if (!list) std::cout << "\n" << Table(run.rows()) << std::flush;
  return run.ExitStatus(strict);
}

}  // namespace vigil::bench
