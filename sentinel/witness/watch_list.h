// WatchList: the addresses that a witness pings, and which of them answer for its group.
//
// As in Redis, a node stays on the list when it is down or no member any more: if it returns, it
// must be told of the master. Meanwhile its address may go to a stranger. So the list keeps to one
// group: that of the first address, until none of its nodes has answered for a while.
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
  MonoTime due;         // of the next ping
  MonoTime current_at;  // when it last was master, or followed one
  MonoTime sent_at{INT64_MIN};
  uint64_t answered = 0;  // the newest round
  std::optional<replication::MemberView> view = {};
  replication::Member recorded = {};  // whom the group last had at this address
  // The name that a node at this address must have to be claimed. nullopt: the witness has only
  // been given the address.
  std::optional<std::string> expected = {};
  bool ours = false;  // `view` has data of the group
  std::string failure = "no answer yet";

  bool IsUp(MonoTime now) const { return view && !detector.Down(now); }
  // Also if it has lost its data since.
  bool IsKnown() const { return ours || (view && view->name == recorded.name); }
};

class WatchList {
 public:
  // `options` outlive it.
  explicit WatchList(const Options& options) : options_(options) {}

  void Add(const std::string& address, MonoTime now);
  // The view of the node at `address` is new. Returns whether the group is another from now on.
  bool OnAnswer(const std::string& address, MonoTime now);

  // For Ping::claimed_by: an address in the group, if `node` belongs there and is in another one.
  // Else empty. `supported`: the master, or the node that should be; zero: none.
  std::string ClaimOn(const Watched& node, NodeId supported) const;

  std::map<std::string, Watched>& nodes() { return nodes_; }
  const std::map<std::string, Watched>& nodes() const { return nodes_; }
  // The newest that the group has shown.
  const replication::Configuration& configuration() const { return group_.configuration; }

 private:
  bool IsOurs(const replication::MemberView& view) const;
  bool IsBetterGroup(const std::string& address, MonoTime now) const;
  bool IsDeserted() const;
  void Forget(MonoTime now);

  const Options& options_;
  std::map<std::string, Watched> nodes_;
  replication::MemberView group_;
  MonoTime group_heard_at_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_WATCH_LIST_H_
