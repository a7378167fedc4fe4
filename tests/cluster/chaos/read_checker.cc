#include "tests/cluster/chaos/read_checker.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::chaos {
namespace {

// The highest of some counts, as a function of time.
class HighestCount {
 public:
  explicit HighestCount(std::vector<Raised> steps) : steps_(std::move(steps)) {
    std::ranges::sort(steps_, {}, &Raised::at);
    int64_t highest = 0;
    for (Raised& step : steps_) step.count = highest = std::max(highest, step.count);
  }

  int64_t Before(int64_t time) const {
    const auto later = std::ranges::lower_bound(steps_, time, {}, &Raised::at);
    return later == steps_.begin() ? 0 : std::prev(later)->count;
  }

 private:
  std::vector<Raised> steps_;
};

}  // namespace

ReadVerdict ReadChecker::Check() const {
  ReadVerdict verdict;
  const HighestCount returned(raised_);
  for (const auto& [node, reports] : nodes_) {
    // No failover takes an acknowledged increment back. So a node that once had an increment must
    // show it for ever, even after the node has fallen out of sync or has restarted.
    std::vector<Raised> applied;
    applied.reserve(reports.in_sync.size());
    for (const SeenInSync& seen : reports.in_sync)
      applied.push_back({.count = returned.Before(seen.from), .at = seen.until});
    const HighestCount owed(std::move(applied));

    std::string missed;
    std::string outdated;
    for (const PlainRead& read : reports.reads) {
      const int64_t in_sync = owed.Before(read.at);
      const int64_t overdue = returned.Before(read.at - absl::ToInt64Nanoseconds(kMaxStaleness));
      ++verdict.reads;
      verdict.in_sync += in_sync > overdue;
      if (read.count < in_sync && missed.empty()) {
        missed = absl::StrCat("node ", node, " was in sync after the count ", in_sync,
                              " had returned, and then read ", read.count);
      }
      if (read.count < overdue && outdated.empty()) {
        outdated = absl::StrCat("node ", node, " served data older than max_staleness: it read ",
                                read.count, " long after the count ", overdue, " had returned");
      }
    }
    if (!missed.empty()) verdict.violations.push_back(missed);
    if (!outdated.empty()) verdict.violations.push_back(outdated);
  }
  return verdict;
}

}  // namespace vigil::chaos
