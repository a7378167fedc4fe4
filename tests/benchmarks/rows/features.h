// The features of the suite "features". Each is one call of Vigil, and the same job for Redis.
#ifndef VIGIL_TESTS_BENCHMARKS_ROWS_FEATURES_H_
#define VIGIL_TESTS_BENCHMARKS_ROWS_FEATURES_H_

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/cache_node.h"
#include "vigil/store.h"

namespace vigil::bench {

using Commands = std::vector<std::vector<std::string_view>>;  // Sent together, as a pipeline.

// Both functions get the number of the call, by which they choose their keys.
struct Feature {
  std::string name;
  std::string what;
  std::function<void(Store&, size_t)> call;
  std::function<Commands(size_t)> commands;
  // False if `commands` only imitate the feature, and so would not measure it on Vigil's port.
  bool is_on_port = true;
};

struct CacheNodeFeature {
  std::string name;
  std::string what;
  std::function<void(CacheNode&, size_t)> call;
  std::function<std::vector<Commands>(size_t)> round_trips;
};

std::vector<Feature> Features();
std::vector<CacheNodeFeature> CacheNodeFeatures();

// The SHA-1 of the peer's rate limiter, which Preparation() loads.
inline constexpr char kTakeSha[] = "1ac8ce91a0942c1041f57e659fcc1e424b451ca8";

// Returns the commands that write what the features read.
Commands Preparation();

std::string_view KeyNumbered(size_t number);
std::string_view ValueOfSize(size_t bytes);

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_ROWS_FEATURES_H_
