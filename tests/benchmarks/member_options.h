// MemberOptions: the options of a member that runs in a process of its own, as
// they are passed on its command line. The measurement's own member takes the
// same ones.
#ifndef VIGIL_TESTS_BENCHMARKS_MEMBER_OPTIONS_H_
#define VIGIL_TESTS_BENCHMARKS_MEMBER_OPTIONS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/options.h"

namespace vigil::bench::member {

// Zero means the default.
struct MemberOptions {
  std::string node;      // its name
  std::string members;   // "a=127.0.0.1:7001,b=..."
  std::string data_dir;  // empty: memory only
  int priority = 100;
  absl::Duration checkpoint_period;
  int log_disk_mib = 0;
  int unreplicated_mib = 0;
  bool refuses_when_isolated = false;
  bool keeps_writes = false;  // never forwards them
};

// Converts options to command-line arguments, and back.
std::vector<std::string> ToArguments(const MemberOptions& options);
absl::StatusOr<MemberOptions> ParseMemberOptions(
    const std::vector<std::string>& arguments);

// The options of the node, without the callbacks.
Options ToOptions(const MemberOptions& options);

}  // namespace vigil::bench::member

#endif  // VIGIL_TESTS_BENCHMARKS_MEMBER_OPTIONS_H_
