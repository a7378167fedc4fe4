// WatchList: the addresses that a witness pings, and which of them answer for its group.
//
// As in Redis, a node stays on the list when it is down or no longer a member, because it must
// learn of the master if it returns. Meanwhile its address may go to an unrelated node. So the list
// sticks to the group of the first address, until no node of that group has answered for a while.
//
// Pure. Thread-compatible.
#ifndef VIGIL_SENTINEL_WITNESS_WATCH_LIST_H_
#define VIGIL_SENTINEL_WITNESS_WATCH_LIST_H_

#include <map>
#include <optional>
#include <string>

#include "sentinel/detection/failure_detector.h"
#include "sentinel/protocol/messages.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

struct Watched {
  FailureDetector detector;
  MonoTime due;         // The time of the next ping.
  MonoTime current_at;  // When the node was last master, or following a master.
  MonoTime sent_at{INT64_MIN};
  MonoTime up_since = {};  // When the node first answered after it had been down.
  uint64_t answered = 0;   // The newest ping round that the node has answered.
  std::optional<replication::MemberView> view = {};
  replication::Member recorded = {};  // The node that the group last had at this address.
  // The name of the group's node at this address, or nullopt if the witness knows only the address.
  // Empty if the address belongs to a group that is no longer watched, which ClaimOn() ignores.
  std::optional<std::string> expected = {};
  bool ours = false;        // True if `view` shows data of the watched group.
  bool has_exited = false;  // True from AskFailed::is_vacant until the node's next answer.
  std::string failure = "no answer yet";

  bool IsUp(MonoTime now) const { return view && !has_exited && !detector.Down(now); }
  // True if the node belongs to the group, even if it has since lost its data.
  bool IsKnown() const { return ours || (view && view->name == recorded.name); }
};

class WatchList {
 public:
  // `options` must outlive this object.
  explicit WatchList(const Options& options) : options_(options) {}

  void Add(const std::string& address, MonoTime now);
  // Call it after updating the view of the node at `address`. Returns true if the list has switched
  // to another group.
  bool OnAnswer(const std::string& address, MonoTime now);

  // Handles a node that is expected in the watched group, but answers as part of another group.
  // Returns the address of a node in the watched group, which the witness sends to `node` as an
  // invitation to rejoin (Ping::claimed_by). Returns "" for any other node. The address of
  // `supported`, the present or intended master, is preferred.
  std::string ClaimOn(const Watched& node, NodeId supported) const;

  std::map<std::string, Watched>& nodes() { return nodes_; }
  const std::map<std::string, Watched>& nodes() const { return nodes_; }
  // Returns the newest configuration that any node of the group has reported.
  const replication::Configuration& configuration() const { return group_.configuration; }

 private:
  bool IsOurs(const replication::MemberView& view) const;
  bool IsBetterGroup(const std::string& address, MonoTime now) const;
  bool IsDeserted(MonoTime now) const;
  void Forget(MonoTime now);

  const Options& options_;
  std::map<std::string, Watched> nodes_;
  replication::MemberView group_;
  MonoTime group_heard_at_;
  MonoTime chosen_at_;            // When the list last switched to another group.
  bool has_seen_master_ = false;  // True once a node of a watched group has answered as master.
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_WATCH_LIST_H_
