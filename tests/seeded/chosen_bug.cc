// VIGIL_BUG chooses the seeded bug of this process, and so of its children.
#include <cstdlib>

#include "tests/simulation/seeded.h"

namespace vigil::seeded {
namespace {

[[maybe_unused]] const bool kBugIsChosen = [] {
  if (const char* const name = std::getenv("VIGIL_BUG")) chosen = name;
  return true;
}();

}  // namespace
}  // namespace vigil::seeded
