// ReadChecker: checks what plain reads may miss. All nodes raise one counter with the default Ack,
// and read it without naming a Freshness. A read includes an increment if it returns at least the
// increment's result. A read must include every increment that had returned
//
//   - before the newest master reported the reader's node as in sync, if the read began after that
//     report;
//   - more than kMaxStaleness before the read began.
//
// Neither rule assumes that a process is fast: a delay only makes a report demand less. The
// reports may arrive in any order. Their times are nanoseconds of the machine's monotonic clock,
// which all processes share, and which no fault steps.
//
// Pure. Thread-safety: none.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_READ_CHECKER_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_READ_CHECKER_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/time/time.h"

namespace vigil::chaos {

// Options::max_staleness in a chaos run. This is the shortest time allowed.
inline constexpr absl::Duration kMaxStaleness = absl::Seconds(3);

// An increment had returned `count` by the time `at`.
struct Raised {
  static constexpr std::string_view kVerb = "raised";
  int64_t count = 0;
  int64_t at = 0;
  auto Fields() { return std::tie(count, at); }
};

// At some moment between `from` and `until`, the newest master counted `node` as in sync.
struct SeenInSync {
  static constexpr std::string_view kVerb = "seen_in_sync";
  std::string node;
  int64_t from = 0;
  int64_t until = 0;
  auto Fields() { return std::tie(node, from, until); }
};

// A plain read that began after the time `at` has returned `count`.
struct PlainRead {
  static constexpr std::string_view kVerb = "plain_read";
  int64_t count = 0;
  int64_t at = 0;
  auto Fields() { return std::tie(count, at); }
};

// A plain read has failed.
struct RefusedRead {
  static constexpr std::string_view kVerb = "refused_read";
};

struct ReadVerdict {
  uint64_t reads = 0;
  // The reads of which the first rule demanded more than the second rule did.
  uint64_t in_sync = 0;
  std::vector<std::string> violations;  // The first one for each node and rule.
};

class ReadChecker {
 public:
  void OnRaised(const Raised& report) { raised_.push_back(report); }
  void OnSeenInSync(const SeenInSync& report) { nodes_[report.node].in_sync.push_back(report); }
  void OnRead(const std::string& node, const PlainRead& report) {
    nodes_[node].reads.push_back(report);
  }

  ReadVerdict Check() const;

 private:
  struct Reports {
    std::vector<SeenInSync> in_sync;
    std::vector<PlainRead> reads;
  };

  std::vector<Raised> raised_;
  std::map<std::string, Reports> nodes_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_READ_CHECKER_H_
