// The ToString functions of vigil/status.h and vigil/diagnostics.h.
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "vigil/status.h"

namespace vigil {

std::string ToString(const Candidate& candidate) {
  return absl::StrCat(
      candidate.name, " at position ", candidate.epoch, "/", candidate.index, ", priority ",
      candidate.priority, ": ",
      candidate.ineligible_reason.empty() ? "can be promoted" : candidate.ineligible_reason);
}

std::string ToString(const FailoverReport& report) {
  std::string text = absl::StrCat("epoch ", report.epoch, ": ");
  if (report.new_master.empty()) {
    absl::StrAppend(&text, "the failover was aborted");
  } else if (report.old_master.empty() || report.old_master == report.new_master) {
    absl::StrAppend(&text, report.new_master, " became master");
  } else {
    absl::StrAppend(&text, report.new_master, " became master in place of ", report.old_master);
  }
  absl::StrAppend(&text, "\n  when:  ",
                  absl::FormatTime("%Y-%m-%d %H:%M:%E3S UTC", report.ended, absl::UTCTimeZone()),
                  ", led by ", report.leader, ", in ",
                  absl::FormatDuration(absl::Trunc(report.took, absl::Microseconds(100))),
                  "\n  cause: ", report.cause, "\n");
  for (const Candidate& candidate : report.candidates)
    absl::StrAppend(&text, "  node:  ", ToString(candidate), "\n");
  for (const std::string& step : report.steps) absl::StrAppend(&text, "  step:  ", step, "\n");
  return text;
}

std::string_view ToString(MemberKind kind) {
  switch (kind) {
    case MemberKind::kMember:
      return "member";
    case MemberKind::kJoining:
      return "joining";
    case MemberKind::kLeaving:
      return "leaving";
    case MemberKind::kReadReplica:
      return "read_replica";
    case MemberKind::kNewcomer:
      return "newcomer";
  }
  return "unknown";  // A node of a later version has reported it.
}

std::string_view ToString(FailoverMode mode) {
  return mode == FailoverMode::kStrict ? "strict" : "available";
}

}  // namespace vigil
