#include "tests/benchmarks/harness/isolated.h"

#include <cstdlib>
#include <string_view>
#include <tuple>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/support/process/child.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/parent.h"

namespace vigil::bench {
namespace {

struct IsolatedResult {
  static constexpr std::string_view kVerb = "result";
  std::string text;
  auto Fields() { return std::tie(text); }
};

}  // namespace

absl::StatusOr<std::string> RunIsolated(const std::function<std::string()>& run) {
  const auto child = process::Child::Fork([&] { process::SendReport(IsolatedResult{run()}); });
  if (!child.ok()) return child.status();
  const auto line = (*child)->AwaitLine();
  if (!line) return absl::InternalError("the process " + (*child)->Reap());
  const auto result = process::Decode<IsolatedResult>(*line);
  if (!result.ok()) return result.status();
  return result->text;
}

double MeasureIsolated(const std::function<double()>& run) {
  const std::string text = Must(RunIsolated([&] { return absl::StrFormat("%.17g", run()); }));
  return std::strtod(text.c_str(), nullptr);
}

}  // namespace vigil::bench
