// Info: a node's status as text, in the style of Redis' INFO.
//
//   # Replication
//   role:master
//   master_repl_offset:120
//
// A field with the same meaning as in Redis has Redis' name, "slave" included,
// so that existing tools can read it. But an offset is an index of the log, not
// a number of bytes. Fields of Redis that do not apply here are left out, not
// zero. Lines end with '\n'. Keys are quoted and escaped.
#ifndef VIGIL_INFO_H_
#define VIGIL_INFO_H_

#include <string>
#include <string_view>

#include "vigil/status.h"

#pragma GCC visibility push(default)
namespace vigil {

// Returns all sections, or the one of this name, in upper or lower case:
// Server, Memory, Persistence, Stats, Replication, Forwarding, Sentinel,
// Watchers (subscribers to changes), Errorstats (refused writes), Commandstats,
// Latencystats, Latencyhistogram, Keyspace, Slowlog, Hotkeys, Bigkeys. Empty if
// there is no such section.
std::string InfoText(const NodeStatus& status, std::string_view section = {});

// The whole status as one line of JSON, with the names of status.h. Durations are
// in seconds, times in seconds since 1970. What is infinite, absent or OK is null.
// A key that is not UTF-8 has C's escapes.
std::string InfoJson(const NodeStatus& status);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INFO_H_
