// FormatGate: decides whether this node may write or send something that the previous version of
// Vigil cannot read, such as a new kind of record, a new layout of a value or a new message.
//
//   if (engine.limits().formats.Allows(kProtocolWithSomething)) ...
//
// The gate follows the protocol of the group, which rises only when no node can be rolled back any
// more (replication/core/upgrade.h). Code that reads never asks the gate: it accepts both forms.
// "Adding a format" in proto/README.md has the steps for a new feature.
#ifndef VIGIL_ENGINE_DRAFT_FORMAT_GATE_H_
#define VIGIL_ENGINE_DRAFT_FORMAT_GATE_H_

#include <cstdint>

namespace vigil::engine {

struct FormatGate {
  // Returns whether every node can read the formats that `protocol` has introduced.
  bool Allows(uint32_t protocol) const { return protocol <= group_protocol; }

  // The group's protocol version, or 0 while it is unknown. The default, which an engine without a
  // node keeps, allows every format.
  uint32_t group_protocol = UINT32_MAX;

  friend bool operator==(const FormatGate&, const FormatGate&) = default;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_FORMAT_GATE_H_
