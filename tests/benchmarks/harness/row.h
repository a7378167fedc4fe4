// Row: one line of the result: what was measured, against what, and whether the target was met.
//
// A measurement supplies only the numbers. Ratio and verdict are computed here, in the same way for
// every row.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_ROW_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_ROW_H_

#include <optional>
#include <string>

namespace vigil::bench {

// What the target bounds.
enum class Bound {
  kNone,          // no target: the row is for information
  kRatioAtMost,   // ours / peer, of times
  kRatioAtLeast,  // ours / peer, of rates
  kRatioAbove,    // likewise, and not equal
  kTimesLower,    // peer / ours, of times
  kOursAtMost,    // ours alone
  kOursAtLeast,
  kAddsAtMost,  // ours - peer: the cost of the one difference
};

struct Target {
  Bound bound = Bound::kNone;
  double value = 0;
};

struct RowSpec {
  std::string name;  // characters: a-z 0-9 _ .
  std::string unit;  // of ours and peer
  std::string what;  // one line that describes ours and the peer
  Target target;
};

struct Numbers {
  double ours = 0;
  std::optional<double> peer;
  std::string note;  // one line, may be empty
};

struct Row {
  RowSpec spec;
  Numbers numbers;

  // peer / ours for kTimesLower, otherwise ours / peer. nullopt if there is no peer, or if the
  // divisor is zero.
  std::optional<double> Ratio() const;

  // Whether the target is met; nullopt if there is none.
  std::optional<bool> Ok() const;

  // {"row":"...","ours":N,"peer":N,"ratio":N,"target":N,"ok":true}; a missing number is null.
  std::string Json() const;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_ROW_H_
