// What sentinels pass on for people, clients and the layer above. None of their
// decisions depends on it. vigil/status.h explains the fields.
#ifndef VIGIL_SENTINEL_PROTOCOL_REPORTS_H_
#define VIGIL_SENTINEL_PROTOCOL_REPORTS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace vigil::sentinel {

// What a node says about itself.
struct Profile {
  std::string version = {};  // of its library
  std::map<std::string, std::string> labels = {};
  std::string memory_limit =
      {};  // vigil/internal/control/group_limit.h reads it
};

struct Candidate {
  std::string name;
  uint64_t epoch = 0;  // of its last record
  uint64_t index = 0;
  int priority = 0;
  std::string obstacle = {};  // why it cannot be promoted; empty: it can
};

struct FailoverReport {
  uint64_t epoch = 0;
  std::string leader = {};
  std::string old_master = {};
  std::string new_master = {};  // empty: aborted
  absl::Duration age = {};      // since its end: nodes share no clock
  absl::Duration took = {};
  std::string cause = {};
  std::vector<Candidate> candidates = {};
  std::vector<std::string> steps = {};
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_REPORTS_H_
