// A node's status as text: for Prometheus, as Redis' INFO, and as JSON.
//
// Most metrics and fields are diagnostics, which a minor version may change. docs/compatibility.md
// lists the stable ones.
#ifndef VIGIL_METRICS_H_
#define VIGIL_METRICS_H_

#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "vigil/status.h"

#pragma GCC visibility push(default)
namespace vigil {

// The Content-Type of an HTTP response that contains the result of Metrics().
inline constexpr char kMetricsContentType[] = "text/plain; version=0.0.4";

// Returns the status in Prometheus' text format, for your program to serve under /metrics.
//
//   # HELP vigil_keys Keys in all databases.
//   # TYPE vigil_keys gauge
//   vigil_keys{group="shop",node="a"} 120
//
// Every series has the labels `group` and `node`, except in a private store.
// Once the node has joined its group, every series also has the label `group_id`.
// vigil/package/monitoring/alerts.yml has alert rules.
std::string Metrics(const NodeStatus& status);
// Returns one page for several stores of a process. Prometheus would reject their joined pages.
// Every series also has the label `store`, which is the store's position in the list, from 0.
//
//   vigil::Metrics({node->status(), cache_node->status()});
std::string Metrics(absl::Span<const NodeStatus> stores);

// The status in the style of Redis' INFO.
//
//   # Replication
//   role:master
//   master_repl_offset:120
//
// A field with the same meaning as in Redis has Redis' name, "slave" included, so that existing
// tools can read it. But an offset is an index of the log, not a number of bytes. Fields of Redis
// that do not apply here are left out, not zero. Lines end with '\n'. Keys are quoted and escaped.
//
// Returns all sections, or the one of this name, in upper or lower case:
// Server, Memory, Persistence, Stats, Replication, Forwarding, Sentinel, Watchers (subscribers to
// changes), Errorstats (refused writes), Commandstats, Latencystats, Latencyhistogram, Keyspace,
// Caches, Slowlog, Hotkeys, Bigkeys.
// Empty if there is no such section.
std::string InfoText(const NodeStatus& status, std::string_view section = {});

// Returns the whole status as one line of JSON, with the field names of NodeStatus. Durations are in
// seconds, and times are in seconds since 1970. Infinite values, absent values and OK statuses are
// null. A key that is not valid UTF-8 is written with C escapes.
std::string InfoJson(const NodeStatus& status);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_METRICS_H_
