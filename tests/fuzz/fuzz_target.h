// A fuzz target: what one decoder must do with any bytes at all.
//
// Each target is one file, NAME_fuzz.cc, that adds itself to the table. All are linked with
// fuzz_main.cc (clang's libFuzzer looks for bytes that break one) and with replay_test.cc (an
// ordinary test that tries the seeds and their neighbours).
#ifndef VIGIL_TESTS_FUZZ_FUZZ_TARGET_H_
#define VIGIL_TESTS_FUZZ_FUZZ_TARGET_H_

#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

namespace vigil::fuzz {

struct Target {
  std::string name;
  // Ends the process, by Require or by a sanitizer, if something is wrong.
  void (*try_one)(std::string_view bytes);
  // Some good and some nearly good inputs to begin with.
  std::vector<std::string> (*seeds)();
};

inline std::vector<Target>& Targets() {
  static std::vector<Target> targets;
  return targets;
}

// Returns true, so that it can initialize a constant before main().
inline bool Add(const Target& target) {
  Targets().push_back(target);
  return true;
}

inline void Require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "violated: %s\n", what);
  std::abort();
}

}  // namespace vigil::fuzz

#endif  // VIGIL_TESTS_FUZZ_FUZZ_TARGET_H_
