// Conversions from vigil::Options, and to parts of NodeStatus, that more than
// one file needs.
#ifndef VIGIL_INTERNAL_CONFIG_CONVERSIONS_H_
#define VIGIL_INTERNAL_CONFIG_CONVERSIONS_H_

#include "replication/protocol/configuration.h"
#include "replication/protocol/shared_options.h"
#include "vigil/options.h"
#include "vigil/status.h"

namespace vigil {

// The named value of the engine that stores the sentinel's vote beside the
// data.
inline constexpr char kSentinelMeta[] = "sentinel";

// The members that the options name; none if the node joins a group.
replication::Configuration ToConfiguration(const Options& options);
// The options that must be the same on all members of a group.
replication::SharedOptions ToSharedOptions(const Options& options);
// What `member` is in the group. Members are compared by identity, not by name.
MemberKind KindOf(const replication::Configuration& configuration,
                  const replication::Member& member);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_CONVERSIONS_H_
