// Signature: the types of a command's arguments, as a text. A rule reads its arguments as it needs
// them, and may end early. So only the signature can tell, before anything is applied, that a
// command has arguments which this version would ignore or misread.
//
//   i       an integer, a time or a duration     (...)     an optional
//   b       a bool, or an enum with two values   [...]     a list
//   2 to 9  an enum with this highest number     {7:...}   the added field 7 (base/tuple.h)
//   d       a double
//   s       a string
//
// For example, "bb[s]" is two bools and a list of strings. Arguments may end before their signature
// does: the rest is then zero or empty.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_SIGNATURE_H_
#define VIGIL_ENGINE_TYPES_SIGNATURE_H_

#include <string_view>

#include "absl/status/status.h"
#include "engine/command/command.h"

namespace vigil::engine {

// Returns whether the tuple `arguments` has nothing but what `signature` describes.
bool FitsSignature(std::string_view arguments, std::string_view signature);

// Checks a command from another node or a client. Returns UnknownArgumentsError() if the command,
// or a command of its batch, does not fit its signature. RuleCall::Decode rejects unknown rules
// later.
absl::Status CheckArguments(const internal::Command& command);

// Returns the kUnimplemented error for arguments that this version does not know.
absl::Status UnknownArgumentsError();

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_SIGNATURE_H_
