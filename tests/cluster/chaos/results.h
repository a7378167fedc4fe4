// Results: what a chaos run counted and found, printed as one line of JSON.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_RESULTS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_RESULTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/cluster/chaos/checker.h"

namespace vigil::chaos {

struct Results {
  std::string network;
  uint64_t seed = 0;
  double seconds = 0;                 // with faults
  std::map<std::string, int> faults;  // by kind
  Verdict verdict;                    // of the last check
  uint64_t reads = 0;                 // correct linearizable reads
  uint64_t stale = 0;                 // incorrect ones
  uint64_t locks = 0;  // how often the lock or the lead was acquired
  uint64_t checks = 0;
  uint64_t epochs = 0;          // the highest epoch number
  std::set<uint64_t> mastered;  // epochs that had a master
  // The number of masters after the first.
  uint64_t failovers() const {
    return mastered.empty() ? 0 : mastered.size() - 1;
  }
  uint64_t full_syncs = 0;
  uint64_t rewinds = 0;
  // The longest time from the end of a fault until all nodes served again.
  double recovery_seconds_max = 0;
  bool equal = false;  // whether the nodes had equal data in every check
  std::vector<std::string> wrong;  // descriptions of violations

  bool passed() const {
    return checks > 0 && equal && wrong.empty() && verdict.holds();
  }
};

// Without its newline.
inline std::string Json(const Results& t) {
  const std::string faults =
      absl::StrJoin(t.faults, ",",
                    [](std::string* out, const std::pair<std::string, int>& f) {
                      absl::StrAppend(out, "\"", f.first, "\":", f.second);
                    });
  const Verdict& b = t.verdict;
  return absl::StrCat(
      "{\"operations\":", b.operations, ",\"acknowledged\":", b.acknowledged,
      ",\"refused\":", b.refused, ",\"unknown\":", b.unknown,
      ",\"lost\":", b.lost, ",\"dropped\":{\"reported\":", b.reported,
      ",\"measured\":", b.measured, ",\"others\":", b.reported_unknown,
      "},\"gone_with_process\":", b.gone_with_process,
      ",\"transactions\":", b.transactions, ",\"messages\":", b.messages,
      ",\"locks\":", t.locks, ",\"reads\":", t.reads, ",\"stale\":", t.stale,
      ",\"faults\":{", faults, "},\"checks\":", t.checks,
      ",\"equal\":", t.equal ? "true" : "false",
      ",\"wrong\":", t.wrong.size() + b.violations.size(),
      ",\"epochs\":", t.epochs, ",\"failovers\":", t.failovers(),
      ",\"full_syncs\":", t.full_syncs, ",\"rewinds\":", t.rewinds,
      ",\"recovery_seconds_max\":", t.recovery_seconds_max,
      ",\"seconds\":", t.seconds, ",\"network\":\"", t.network,
      "\",\"seed\":", t.seed, "}");
}

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_RESULTS_H_
