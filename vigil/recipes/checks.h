// What several recipes ask about errors and options.
#ifndef VIGIL_RECIPES_CHECKS_H_
#define VIGIL_RECIPES_CHECKS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace vigil::recipes {

// Whether a call that may wait tries again after this error, and how soon: in a fraction
// of a failover.
bool IsTransient(const absl::Status& error);
inline constexpr absl::Duration kBackOff = absl::Milliseconds(100);

absl::Status InvalidOption(const char* option, const std::string& value,
                           const char* allowed);

}  // namespace vigil::recipes

#endif  // VIGIL_RECIPES_CHECKS_H_
