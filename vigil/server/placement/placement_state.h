// What a server has been told: by its files, and by commands and peers since. Neither says anything
// about the server's data. Those facts are read from the node, so a crash or a repair cannot make
// them untrue. Addresses are "host:port". Pure.
#ifndef VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_
#define VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/internal/node_facts.h"
#include "vigil/redis/config/lines.h"

namespace vigil::redis {

// Read from the server's files at the start of the process.
struct PlacementSettings {
  bool strict = false;  // it asks for that mode
  std::string replicaof = {};
  bool replicaof_is_generated = false;  // Vigil wrote that line after a change of the master
  std::vector<std::string> initial_members = {};
  // The servers that a sentinel.conf or a comment names, the master first. They may be stale.
  std::vector<std::string> hints = {};
  std::string new_name = {};     // of a new node at this address
  Origin dump = Origin::kEmpty;  // what Redis' files would give a group that it founds
  uint64_t backup_ms = 0;        // when somebody put a backup into its dir; 0: not known
};

// Saved in the file `placement`, in a form that version 0.4 reads.
struct PlacementState {
  std::string name = {};     // of its node
  std::string address = {};  // at the last start
  // Its `replicaof`, as commands and failovers have changed it. Empty: none.
  std::string master = {};
  // The `replicaof` in its file. If a start finds another one there, that is a request.
  std::string file_master = {};
  // The `replicaof` that an operator gave last. Only this address gets the password without a proof.
  std::string operators_master = {};
  bool requested = false;  // `master` is an operator's request, which is not fulfilled yet
  // The other servers of its group, and those that a takeover has dropped: their addresses by their
  // names. A server that it knows only from a former group has an empty address.
  std::map<std::string, std::string> peers = {};
  // The lineages of the last groups that it has left on an operator's request.
  std::vector<uint64_t> left = {};
  // The address of a server whose group outranks its own. It takes no writes.
  std::string superseded_by = {};
  // PlacementSettings::backup_ms, until the server has a group. Only one start finds a file new.
  uint64_t backup_ms = 0;
  // Of its node, as the sentinels last told it. Zero: not known.
  absl::Duration down_after = {};

  bool follows_operator() const { return !master.empty() && master == operators_master; }

  std::string Encode() const;
  static absl::StatusOr<PlacementState> Decode(const ConfigFile& file);

  friend bool operator==(const PlacementState&, const PlacementState&) = default;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_
