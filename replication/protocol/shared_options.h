// SharedOptions: the options that must be the same on all members, by name, as
// text. Members send them to each other, and refuse each other if they differ.
#ifndef VIGIL_REPLICATION_PROTOCOL_SHARED_OPTIONS_H_
#define VIGIL_REPLICATION_PROTOCOL_SHARED_OPTIONS_H_

#include <map>
#include <string>

namespace vigil::replication {

using SharedOptions = std::map<std::string, std::string>;

// Bounds for what is read from a peer. This library sends less.
inline constexpr int kSharedOptionsMax = 32;
inline constexpr size_t kSharedOptionBytesMax = 64;

// Names the first option that differs, with both values; empty: none differs.
// An option that only one side has belongs to another version, and is no
// difference.
std::string Difference(const SharedOptions& here, const SharedOptions& there);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_SHARED_OPTIONS_H_
