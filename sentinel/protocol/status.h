// A snapshot of a sentinel's state, as plain values.
#ifndef VIGIL_SENTINEL_PROTOCOL_STATUS_H_
#define VIGIL_SENTINEL_PROTOCOL_STATUS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace vigil::sentinel {

struct PeerStatus {
  std::string name;
  std::string address;
  bool sdown = false;
  // Time since its last valid answer, or since the start if there was none.
  absl::Duration last_seen;
  std::string refusal;  // why one node rejects the other; empty: neither does
  std::string down_reason = {};  // empty unless sdown
};

struct Status {
  std::string failover = "none";  // state of the failover that runs here
  std::string master;             // the newest known; empty: none
  uint64_t epoch = 0;             // highest epoch number seen
  bool master_down = false;       // subjectively
  bool odown = false;
  bool tilt = false;
  std::vector<PeerStatus> peers;
  std::string obstacle;     // why no master can commit writes; empty: one can
  std::string explanation;  // of the last failover led here; empty: none
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_STATUS_H_
