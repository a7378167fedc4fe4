// What sentinels pass on for people and clients. None of their
// decisions depends on it.
#ifndef VIGIL_SENTINEL_PROTOCOL_REPORTS_H_
#define VIGIL_SENTINEL_PROTOCOL_REPORTS_H_

#include <map>
#include <string>

#include "absl/time/time.h"
#include "vigil/status.h"

namespace vigil::sentinel {

// What a node says about itself.
struct Profile {
  std::string version = {};  // of its library
  std::map<std::string, std::string> labels = {};
};

// Nodes share no clock, so `report.ended` is not set.
struct PastFailover {
  FailoverReport report;
  absl::Duration age = {};  // since its end
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_REPORTS_H_
