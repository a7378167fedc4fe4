// Metrics: a node's status in Prometheus' text format, for your program to
// serve under /metrics.
//
//   # HELP vigil_keys Keys in all databases.
//   # TYPE vigil_keys gauge
//   vigil_keys{group="shop",node="a"} 120
//
// Every series has the labels `group` and `node`, except in a private store.
// docs/operations.md has alert rules.
#ifndef VIGIL_METRICS_H_
#define VIGIL_METRICS_H_

#include <string>

#include "vigil/status.h"

#pragma GCC visibility push(default)
namespace vigil {

// For the header Content-Type of the response.
inline constexpr char kMetricsContentType[] = "text/plain; version=0.0.4";

std::string Metrics(const NodeStatus& status);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_METRICS_H_
