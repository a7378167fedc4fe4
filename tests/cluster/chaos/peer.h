// Peer: a node as the supervisor sees it: its directories, its process if it
// runs, and the latest reports of that process.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_PEER_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_PEER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tests/support/process/child.h"
#include "tests/support/process/line_buffer.h"
#include "tests/cluster/chaos/checker.h"
#include "tests/cluster/chaos/disk.h"
#include "tests/cluster/chaos/message.h"

namespace vigil::chaos {

struct Peer {
  // ---- fixed ----
  std::string name;
  std::string dir;  // log and dump; the data are on `disk`
  std::unique_ptr<Disk> disk;
  std::string data_dir() const { return disk->path() + "/data"; }
  std::string dropped_dir() const { return data_dir() + "/dropped"; }
  std::string log_path() const { return dir + "/log"; }
  std::string dump_path() const { return dir + "/dump"; }

  // ---- the process ----
  std::unique_ptr<demo::Child> child;  // null: down
  demo::LineBuffer lines;              // of its stdout
  int incarnation = -1;                // number of the process: 0, 1, ...
  bool paused = false;
  enum class End { kNone, kKill, kQuit };
  End end_asked = End::kNone;  // how the supervisor ended it
  // Its disk was full: if it was opening, it reports that and ends.
  bool may_fail = false;

  // ---- what it reported ----
  bool opened = false;
  bool unwell = false;  // its storage has failed
  bool halted = false;
  bool dumped = false;
  bool flooding = false;
  uint64_t by_quorum = 0;  // number of its writes that a quorum acknowledged
  Seen seen;

  bool answers() const { return child != nullptr && !paused && opened; }

  // Starts with a new process, and forgets the reports of the previous one.
  void Begin(std::unique_ptr<demo::Child> started);
};

// Reads the node's files of dropped writes. Returns kUnavailable if one of them
// is not final yet.
absl::StatusOr<std::vector<Dropped>> ReadDropped(const Peer& peer, int node);

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_PEER_H_
