// Which writes may be forwarded while a group is being upgraded, and its master may be of
// the previous version (proto/README.md). Pure.
#ifndef VIGIL_INTERNAL_FORWARD_COMPATIBILITY_H_
#define VIGIL_INTERNAL_FORWARD_COMPATIBILITY_H_

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "vigil/internal/write/command.h"

namespace vigil {

// The oldest protocol whose masters understand all of `command`.
uint32_t ProtocolOf(const Command& command);

// As CopyCommand, for a group that uses `protocol`. kUnavailable: that is too old.
absl::StatusOr<std::shared_ptr<const Command>> CopyForProtocol(
    const Command& command, uint32_t protocol);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_COMPATIBILITY_H_
