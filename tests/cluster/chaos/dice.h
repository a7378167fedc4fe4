// Dice: the random choices of a chaos run, which its seed determines.
//
// Thread-safety: none.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_DICE_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_DICE_H_

#include <random>

#include "absl/time/time.h"

namespace vigil::chaos {

class Dice {
 public:
  // `random` must outlive this object.
  explicit Dice(std::mt19937_64& random) : random_(random) {}

  // Returns a number from 0 to `end` - 1.
  int Below(int end) { return std::uniform_int_distribution<int>(0, end - 1)(random_); }
  absl::Duration Within(absl::Duration from, absl::Duration to) {
    const auto range = static_cast<int>(absl::ToInt64Milliseconds(to - from));
    return from + absl::Milliseconds(Below(range + 1));
  }
  // Returns one of `size` nodes, but not `node`.
  int OtherThan(int node, int size) { return (node + 1 + Below(size - 1)) % size; }

 private:
  std::mt19937_64& random_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_DICE_H_
