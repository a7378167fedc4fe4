// The parts of Options::Validate() that are needed after Open, too.
#ifndef VIGIL_INTERNAL_CONFIG_VALIDATION_H_
#define VIGIL_INTERNAL_CONFIG_VALIDATION_H_

#include <string>

#include "absl/status/status.h"
#include "vigil/options.h"
#include "vigil/witness.h"

namespace vigil {

// Validates `options` for a node whose group now has `members` members. That may be more members
// than the options name.
absl::Status ValidateInGroupOf(int members, Options options);

// Refuses a node that would found a second group at each restart, next to the group that has grown
// from its first start. This check applies only to an application's node. vigil-server may use such
// options, because it finds its former group and resolves the split brain.
absl::Status ValidateFounder(const Options& options);

// Returns kFailedPrecondition if SecurityOptions::protected_mode forbids listening on `exposed`,
// which other machines may reach.
absl::Status ValidateProtectedMode(const SecurityOptions& security, const std::string& exposed);

// Validates the options that are specific to a witness. ClientOptions::Validate checks the others.
absl::Status ValidateWitness(const WitnessOptions& options);

// Validates the address of a member. `what` is the name of the argument in the error message.
absl::Status ValidateAddress(const std::string& what, const std::string& address);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_VALIDATION_H_
