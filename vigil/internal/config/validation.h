// The parts of Options::Validate() that are needed after Open, too.
#ifndef VIGIL_INTERNAL_CONFIG_VALIDATION_H_
#define VIGIL_INTERNAL_CONFIG_VALIDATION_H_

#include <string>

#include "absl/status/status.h"
#include "vigil/options.h"
#include "vigil/witness.h"

namespace vigil {

// For a node whose group has `members` now, which may be more than the options
// name.
absl::Status ValidateInGroupOf(int members, Options options);

// The options that a witness does not have in common with a client.
absl::Status ValidateWitness(const WitnessOptions& options);

// For the address of a member. The error names it `what`.
absl::Status ValidateAddress(const std::string& what, const std::string& address);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_VALIDATION_H_
