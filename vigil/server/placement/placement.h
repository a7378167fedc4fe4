// Placement: decides which group a server is in. Within a group, the nodes decide everything.
//
//                  no replicaof, and no
//                  hint knows a group     ┌───────────────┐
//   empty ──────────────found───────────▶ │ its own group │
//     │                                   └───────────────┘
//     │ join               REPLICAOF NO ONE   ▲       │ join: the data are set aside
//     │                 without a vote: fork  │       ▼
//     │                                   ┌───────────────┐
//     └─────────────────────────────────▶ │ another group │ ◀─▶ join
//                                         └───────────────┘
//
// A server with data leaves its group for four reasons only:
//   a copy      its directory is a copy of that of a server which runs, or its node has retired
//   an order    REPLICAOF, or an edit of that line in its file
//   a claim     its former group has found it: it has lost its disk, or has forked under sentinels
//   its line    it has long been without a master, and the server of its replicaof has one;
//               or it starts, and that server is a wiped member which is established by now
//
// But in strict mode a server that has keys answers a claim by refusing all writes.
//
// If replicaof names a real Redis, the server founds a group, whose master follows that Redis.
// When a vigil-server answers at that address instead, it joins that one.
//
// Invariant: two servers never yield to each other. A server shows that it is pending() before
// it looks at the other, and yields to none that is pending (as in Dekker's algorithm).
//
// Pure. Thread-compatible. To undo a step that has failed, go back to a copy.
#ifndef VIGIL_SERVER_PLACEMENT_PLACEMENT_H_
#define VIGIL_SERVER_PLACEMENT_PLACEMENT_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/server/placement/placement_state.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

// How long servers wait for others that start at about the same time.
inline constexpr absl::Duration kGracePeriod = absl::Seconds(5);
// For PlacementState::established. As long as the autopilot waits for a member that is down.
inline constexpr absl::Duration kEstablishedAfter = absl::Minutes(1);

class Placement {
 public:
  struct Settings {
    bool strict = false;  // it asks for that mode
    bool stores = true;   // its data outlast its node
    std::string replicaof = {};
    // The servers that its files name as its group, the master first. They may be stale.
    std::vector<std::string> hints = {};
    std::string new_name = {};  // of a new node at this address
  };

  struct Step {
    enum Kind {
      kStay,
      kRefuse,    // the order, because of `text`
      kHandOver,  // to the member `text`
      kTakeOver,
      kFollowRedis,  // at the address `text`
      kLeaveRedis,
      // For these the node is closed, and opened as state() says:
      kReopen,
      kReplace,  // with an empty directory, to join or to found
      kFork,     // with a copy of its data, as a new group
    };
    Kind kind = kStay;
    std::string text = {};
  };

  // Asks the server at an address. nullopt: it does not answer, or is this one.
  using Look =
      absl::FunctionRef<std::optional<ServerFacts>(const std::string&)>;

  // At the start of the process.
  Placement(PlacementState state, Settings settings);
  // For a server without a directory, before its node is opened.
  void Begin(Look look);
  void OnOpened(MonoTime now);
  // For a server whose directory is damaged, and that names no master through which its node could
  // find its group. Returns whether it names one now.
  bool FindMaster(Look look);

  // REPLICAOF; empty: NO ONE. `watched`: a sentinel monitors this server.
  void OnOrder(const std::string& master, MonoTime now, bool watched = true);
  // The node's event +claimed.
  void OnClaim(const std::string& by);
  void OnFileRewritten() { state_.file_master = state_.master; }
  void SetDownAfter(absl::Duration time) { state_.down_after = time; }

  // Call it several times a second. REQUIRES: other servers can see pending().
  Step Decide(const ServerFacts& own, Look look, MonoTime now);

  const PlacementState& state() const { return state_; }
  const Settings& settings() const { return settings_; }
  // It is to follow a server that it does not follow yet, and takes no writes.
  bool pending() const;
  // A founder beside which nobody has voted yet may be a member without its disk. So in strict
  // mode it takes no writes. Nor does an empty group while a sentinel knows an older one.
  bool awaits_replicas() const {
    return (settings_.strict && state_.master.empty() && !state_.voted) ||
           suspected_until_.has_value();
  }
  bool is_suspected() const { return suspected_until_.has_value(); }
  bool strict() const { return strict_; }

 private:
  bool IsHintedGroup(const std::string& hint, const ServerFacts& other) const;
  Step Join(const std::string& master);
  Step Refuse(std::string why);
  void NoteMaster(const ServerFacts& own);
  std::optional<Step> DecideAboutRedis(const ServerFacts& own, Look look,
                                       MonoTime now);
  std::optional<Step> DecideAboutCopy(const ServerFacts& own, Look look,
                                      MonoTime now);
  bool ObeysClaim(const ServerFacts& own, const std::string& by, Look look,
                  MonoTime now);
  bool YieldsTo(const ServerFacts& own, const ServerFacts& claimer) const;
  bool IsSuperseded(const ServerFacts& own, Look look) const;
  Step Promote(const ServerFacts& own);
  Step FoundOrJoin(Look look, absl::Duration waited);
  Step Seek(const ServerFacts& own, Look look, MonoTime now);
  Step ObeyOrder(const ServerFacts& own, Look look, MonoTime now);
  Step Approach(const ServerFacts& own, const ServerFacts& master,
                MonoTime now);
  Step ObeyLine(const ServerFacts& own, Look look, MonoTime now);

  PlacementState state_;
  Settings settings_;
  std::string seed_;  // when the node was opened
  std::string claimed_by_;
  std::string last_master_;         // its name
  bool strict_ = settings_.strict;  // this server, or its group
  bool keeps_keys_ = false;  // it is strict, and had some at the last Decide
  bool starting_ = true;
  bool watched_ = true;              // at the last order
  bool order_is_from_start_ = true;  // or continues one that is
  bool follows_target_ = false;      // of the order, or the target's master
  bool lost_master_ = false;         // as a voter, since the order
  MonoTime opened_at_;
  MonoTime keys_since_;
  MonoTime ordered_at_;
  MonoTime apart_since_;  // from a master that it should follow
  MonoTime had_master_at_;
  MonoTime look_for_original_at_{INT64_MIN};
  MonoTime look_at_source_at_{INT64_MIN};
  std::optional<MonoTime>
      suspected_until_;  // by a claim that it cannot obey yet
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_PLACEMENT_H_
