// Results: what a chaos run counted and found, printed as one line of JSON.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_RESULTS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_RESULTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/cluster/chaos/checker.h"
#include "tests/cluster/chaos/read_checker.h"

namespace vigil::chaos {

struct Results {
  std::string network;
  uint64_t seed = 0;
  bool memory_limit = false;          // whether the group has one
  double seconds = 0;                 // with faults
  std::map<std::string, int> faults;  // by kind
  // What has struck in the faults that hit a recovery (aimed_faults.h).
  std::map<std::string, int> second_faults;
  Verdict verdict;             // of the last check
  ReadVerdict plain;           // likewise
  uint64_t refused_reads = 0;  // plain ones
  uint64_t reads = 0;          // correct reads of a writer's own keys
  uint64_t stale = 0;          // incorrect ones
  uint64_t locks = 0;          // how often the lock or the lead was acquired
  uint64_t checks = 0;
  uint64_t epochs = 0;          // the highest epoch number
  std::set<uint64_t> mastered;  // epochs that had a master
  // The number of masters after the first.
  uint64_t failovers() const { return mastered.empty() ? 0 : mastered.size() - 1; }
  uint64_t full_syncs = 0;
  uint64_t rewinds = 0;
  // The longest time from the end of a fault until all nodes served again.
  double recovery_seconds_max = 0;
  bool equal = false;              // whether the nodes had equal data in every check
  std::vector<std::string> wrong;  // descriptions of violations

  bool passed() const {
    return checks > 0 && equal && wrong.empty() && verdict.holds() && plain.violations.empty();
  }
};

inline std::string JsonMembers(const std::map<std::string, int>& counts) {
  return absl::StrJoin(counts, ",", [](std::string* out, const auto& count) {
    absl::StrAppend(out, "\"", count.first, "\":", count.second);
  });
}

// Without its newline.
inline std::string Json(const Results& t) {
  const Verdict& b = t.verdict;
  return absl::StrCat(
      "{\"operations\":", b.operations, ",\"acknowledged\":", b.acknowledged,
      ",\"refused\":", b.refused, ",\"unknown\":", b.unknown, ",\"lost\":", b.lost,
      ",\"dropped\":{\"reported\":", b.reported, ",\"measured\":", b.measured,
      ",\"others\":", b.reported_unknown, "},\"gone_with_process\":", b.gone_with_process,
      ",\"gone_with_disk\":", b.gone_with_disk, ",\"gone_with_power\":", b.gone_with_power,
      ",\"transactions\":", b.transactions, ",\"messages\":", b.messages, ",\"locks\":", t.locks,
      ",\"reads\":", t.reads, ",\"stale\":", t.stale, ",\"plain_reads\":", t.plain.reads,
      ",\"reads_in_sync\":", t.plain.in_sync, ",\"refused_reads\":", t.refused_reads,
      ",\"faults\":{", JsonMembers(t.faults), "},\"second_faults\":{", JsonMembers(t.second_faults),
      "},\"checks\":", t.checks, ",\"equal\":", t.equal ? "true" : "false",
      ",\"wrong\":", t.wrong.size() + b.violations.size() + t.plain.violations.size(),
      ",\"epochs\":", t.epochs, ",\"failovers\":", t.failovers(), ",\"full_syncs\":", t.full_syncs,
      ",\"rewinds\":", t.rewinds, ",\"recovery_seconds_max\":", t.recovery_seconds_max,
      ",\"memory_limit\":", t.memory_limit ? "true" : "false", ",\"seconds\":", t.seconds,
      ",\"network\":\"", t.network, "\",\"seed\":", t.seed, "}");
}

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_RESULTS_H_
