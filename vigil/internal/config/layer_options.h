// Converts the Options of a node into the options of the layers below.
//
// Pure, except for the sentinel's random seed.
#ifndef VIGIL_INTERNAL_CONFIG_LAYER_OPTIONS_H_
#define VIGIL_INTERNAL_CONFIG_LAYER_OPTIONS_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/options.h"
#include "replication/protocol/member.h"
#include "replication/protocol/options.h"
#include "sentinel/protocol/options.h"
#include "vigil/options.h"

namespace vigil {

// The address of the member `name`; empty if there is none.
std::string AddressOf(const Options& options, std::string_view name);

// Options::log_memory_bytes, or its default.
size_t LogMemoryBytes(const Options& options);
// How many bytes of writes a node may be forwarding at a time.
size_t ForwardedBytesMax(const Options& options);

engine::EngineOptions MakeEngineOptions(const Options& options);
replication::Options MakeReplicationOptions(const Options& options);
// `member` knows the identity of this node, and the present members of the
// group.
sentinel::Options MakeSentinelOptions(const Options& options,
                                      const replication::MemberPort& member);

// A message of a stream may be this much larger than its records. It holds at
// least one record, however large.
inline constexpr size_t kMessageOverhead = 64 << 10;
// The largest message that a node's port takes, which strangers reach, too.
size_t MessageBytesMax(const Options& options);
// The largest write that can be forwarded. It is sent in parts.
size_t CommandBytesMax(const Options& options);

// The largest message of a master. It does not depend on key_bytes_max and
// value_bytes_max, because the data may be from a time when they were higher.
size_t MastersMessageBytesMax();

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_LAYER_OPTIONS_H_
