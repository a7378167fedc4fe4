// The inputs to Placement that a server gets from outside. PlacementSettings comes from its files,
// and PlacementState from later commands and peers. Neither describes the server's data. Facts
// about the data are read from the node, so that a crash or a repair cannot make them wrong.
// Addresses have the form "host:port".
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

// The settings that are read from the server's files at process start.
struct PlacementSettings {
  bool strict = false;  // True if write-ack asks for a quorum.
  std::string replicaof = {};
  // True if Vigil wrote the `replicaof` line after a change of master.
  bool replicaof_is_generated = false;
  std::vector<std::string> initial_members = {};
  // The servers named in sentinel.conf (the master first) or in Vigil's comments in redis.conf. The
  // addresses may be stale.
  std::vector<std::string> hints = {};
  std::string new_name = {};     // The name that a new node at this address would get.
  Origin dump = Origin::kEmpty;  // The kind of data that a new group would load from Redis' files.
  uint64_t backup_ms = 0;        // When a backup was put into `dir`, or 0 if unknown.
};

// The state that is saved in the file `placement`.
struct PlacementState {
  std::string name = {};     // The name of the server's node.
  std::string address = {};  // The server's address at its last start.
  // The current `replicaof`, including changes by commands and failovers. Empty if there is none.
  std::string master = {};
  // The `replicaof` last seen in the config file. A different value at the next start counts as an
  // operator's request.
  std::string file_master = {};
  // The last `replicaof` that an operator gave. Only this address is sent the password without
  // first proving its identity.
  std::string operators_master = {};
  bool requested = false;  // True if `master` is an operator's request that is still unfulfilled.
  // Maps names to addresses for the other servers of the group, and for servers that were dropped
  // when one member continued alone. A server that is known only from a former group has an empty
  // address.
  std::map<std::string, std::string> peers = {};
  // The replication IDs of the last few groups that this server has left at an operator's request.
  std::vector<uint64_t> left = {};
  // The address of a server whose group has won a split brain against this server's group. While it
  // is set, this server refuses writes.
  std::string superseded_by = {};
  // The name of a master that may have taken writes while this server was down, and that the
  // server's file may not name. It is this server's own name while any of its voters could replace
  // it after a crash.
  std::string awaited_master = {};
  // A copy of PlacementSettings::backup_ms, kept until the server has a group. It must be saved,
  // because only the first start recognizes a backup file as new. Decisions only ask whether it is
  // 0. It is a time because the files of version 0.6 hold one.
  uint64_t backup_ms = 0;
  // The node's down_after, as last set by the sentinels. Zero if unknown.
  absl::Duration down_after = {};
  // True if the server has refused to run, because its folder is a copy of that of the server at
  // `address`. NodeFolder stores it as a file of its own, which an operator can remove.
  bool is_copy = false;

  bool follows_operator() const { return !master.empty() && master == operators_master; }
  // Returns true if a server that starts at `own_address` with this saved state has a copy of
  // another server's folder. The caller must then save the state with `is_copy`, and exit. `answer`
  // is from the server at `address`, or null. Once the original has answered, its silence no longer
  // means that the server has moved: the original may only be restarting.
  bool IsCopyAt(const std::string& own_address, const NodeFacts* answer) const {
    return own_address != address && (is_copy || (answer != nullptr && answer->name == name));
  }

  std::string Encode() const;
  static absl::StatusOr<PlacementState> Decode(const ConfigFile& file);

  friend bool operator==(const PlacementState&, const PlacementState&) = default;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_
