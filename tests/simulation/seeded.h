// Seeded bugs: likely mistakes, each of which the simulation must find.
//
// bugs.txt lists them. seed_bugs.py copies the sources concerned and makes each bug selectable at
// run time. Only the programs of tests/seeded link the copies; the sources themselves do not know
// about the bugs.
#ifndef VIGIL_TESTS_SIMULATION_SEEDED_H_
#define VIGIL_TESTS_SIMULATION_SEEDED_H_

#include <cassert>
#include <string>
#include <string_view>
#include <vector>

namespace vigil::seeded {

struct Bug {
  std::string name;
  std::string pitfall;
  std::string what;
  // Kinds of fault that its runs always have (fault_profile.h).
  std::vector<std::string> faults;
};

// The bugs that are compiled in for the simulation.
const std::vector<Bug>& Bugs();

// The bug of the current run; empty: none.
inline std::string_view chosen;  // The one global, in tests only
inline bool Is(std::string_view name) { return chosen == name; }

}  // namespace vigil::seeded

// The copies have this in place of assert. A seeded bug must be found by a checker, and a failed
// assertion would end the whole test program before that.
#define VIGIL_ASSERT_WITHOUT_BUG(...) assert(!::vigil::seeded::chosen.empty() || (__VA_ARGS__))

#endif  // VIGIL_TESTS_SIMULATION_SEEDED_H_
