// Placement: decides which group a server is in. Within a group, the nodes decide everything.
//
//   Starting ─ has no data ─▶ Undecided ─▶ Joining ◀────── its data are set aside ──────┐
//      │                                      │                                         │
//      └─ has data ─▶ Orphaned ◀──────────▶ Member ─ outranked ─▶ Contesting ─▶ Superseded
//                        │                   │  ▲
//                        │                   ▼  │                  Any state goes to Obeying by
//         its replicaof has another      Suspecting                REPLICAOF host, and to Promoting
//         master: Joining                                          by REPLICAOF NO ONE.
//
//   Joining, Obeying ─ a real Redis answers there ─▶ FoundingForRedis ─▶ FollowingRedis
//
// A server with data leaves its group for four reasons only:
//   an order    REPLICAOF, or an edit of that line in its file (order.h)
//   a rival     another group of the same deployment outranks its own (rivalry.h)
//   its line    it has long been without a master, and the server of its replicaof has one
//   a copy      its directory is a copy of that of a server which runs, or its node has retired
//
// Rivals are found in three ways. Sentinels claim every server that they know and that is not of
// their group. Members claim a server that has the name of one of theirs. And a master looks at the
// servers that it misses, one in each grace period. Who finds a lesser rival tells that one.
//
// Invariants:
// - Two servers never yield to each other. A server shows that it is pending() before it looks at
//   the other for the last time, and yields to none that is pending (Dekker's algorithm).
// - A server whose log has writes follows neither a rival nor its line to a master whose log has none.
//
// Pure. Thread-compatible. To undo a step that has failed, go back to a copy.
#ifndef VIGIL_SERVER_PLACEMENT_PLACEMENT_H_
#define VIGIL_SERVER_PLACEMENT_PLACEMENT_H_

#include <cstddef>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/server/placement/order.h"
#include "vigil/server/placement/placement_state.h"
#include "vigil/server/placement/rivalry.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

// For History::kEstablished. As long as the autopilot waits for a member that is down.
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
    // What Redis' files in its dir would give a group that it founds: kEmpty, kLoaded or kRestored.
    History files = History::kEmpty;
  };

  struct Step {
    enum Kind {
      kStay,
      kRefuse,    // the order, because of `text`
      kTell,      // the server at `text` that this one is its rival
      kHandOver,  // to the member `text`
      kTakeOver,
      kFollowRedis,  // at the address `text`
      kLeaveRedis,
      // For these the node is closed, and opened as state() says:
      kReopen,
      kReplace,         // with an empty directory, to join or to found
      kReplaceIfEmpty,  // likewise, but it is undone if a last write has arrived
      kFork,            // with a copy of its data, as a new group
    };
    Kind kind = kStay;
    std::string text = {};
  };

  // Where there may be a rival. `claimed`: as for Judge().
  struct Lead {
    std::string address;
    bool claimed = false;
  };

  // At the start of the process.
  Placement(PlacementState state, Settings settings);
  // For a server without data, before its node is opened.
  void Begin(Look look);
  void OnOpened(bool has_writes, MonoTime now);
  // For a server whose directory is damaged, and that names no master through which its node could
  // find its group. Returns whether it names one now.
  bool FindMaster(Look look);

  // REPLICAOF; empty: NO ONE. `watched`: a sentinel monitors this server.
  void OnOrder(const std::string& master, MonoTime now, bool watched = true);
  void OnFileRewritten() { state_.file_master = state_.master; }
  void SetDownAfter(absl::Duration time) { state_.down_after = time; }

  // Call it several times a second. `node`: the facts that its node knows. `lead`: what has come
  // since the last call. REQUIRES: other servers can see pending() and Describe().
  Step Decide(const ServerFacts& node, const std::optional<Lead>& lead,
              Look look, MonoTime now);

  // Adds what its node does not know.
  ServerFacts Describe(ServerFacts node) const;
  const PlacementState& state() const { return state_; }
  const Settings& settings() const { return settings_; }
  // It is to follow a server that it does not follow yet.
  bool pending() const;
  // Why it takes no writes, for an operator. Empty: its node decides.
  std::string Refusal() const;
  // For NodeStatus::alarm. `node`: as for Decide.
  std::string Alarm(const ServerFacts& node) const;

 private:
  struct Starting {};
  // Empty. Other servers may know a group for it.
  struct Undecided {
    MonoTime since;
  };
  // Empty. Its node joins the group of its seed, or founds one.
  struct Joining {};
  // It is master, or has one.
  struct Member {
    std::string
        master;  // the name of the one that `replicaof` means; empty: any
    MonoTime history_since;
    MonoTime next_look;
    size_t looks = 0;
    std::vector<MemberStatus> members = {};  // at the last turn
    // The address of a server that names this master, and keeps older data (AwaitsDecision).
    std::string older_data_at = {};
    MonoTime older_data_until = {};  // unless that server says so again
  };
  // It has data, and no master.
  struct Orphaned {
    std::string master;  // as for Member
    MonoTime since;
    MonoTime apart_since;  // from a master of its lineage that does not list it
    MonoTime next_look;
  };
  // Strict and empty. It is claimed by a group that it does not reach.
  struct Suspecting {
    MonoTime until;
  };
  // Outranked. But the nodes, the sentinels or an operator may yet settle it.
  struct Contesting {
    Lead rival;
    MonoTime until;
  };
  // Outranked by PlacementState::superseded_by. It follows that, or refuses writes for good.
  struct Superseded {
    bool claimed;
    MonoTime next_look;
  };
  struct Obeying {
    Order order;
    bool from_file;  // so no client gets an error
  };
  struct Promoting {
    bool watched;
  };
  struct FoundingForRedis {};
  // Its group follows a real Redis. When a vigil-server answers there instead, it joins that one.
  struct FollowingRedis {
    MonoTime next_look;
  };
  using Phase = std::variant<Starting, Undecided, Joining, Member, Orphaned,
                             Suspecting, Contesting, Superseded, Obeying,
                             Promoting, FoundingForRedis, FollowingRedis>;

  // The inputs of one decision.
  struct Turn {
    const ServerFacts& own;
    const std::optional<Lead>& lead;
    Look look;
    MonoTime now;
  };
  // nullopt: the phase has changed, and the new one decides.
  using Next = std::optional<Step>;

  Next In(Starting, const Turn& turn);
  Next In(Undecided phase, const Turn& turn);
  Next In(Joining, const Turn& turn);
  Next In(Member& phase, const Turn& turn);
  Next In(Orphaned& phase, const Turn& turn);
  Next In(Suspecting phase, const Turn& turn);
  Next In(Contesting phase, const Turn& turn);
  Next In(Superseded& phase, const Turn& turn);
  Next In(Obeying& phase, const Turn& turn);
  Next In(Promoting phase, const Turn& turn);
  Next In(FoundingForRedis, const Turn& turn);
  Next In(FollowingRedis& phase, const Turn& turn);

  void Remember(const ServerFacts& node);
  void ForgetRemoved(const std::vector<MemberStatus>& before,
                     const ServerFacts& own);
  Next Settle(const Turn& turn, std::string master = {});
  Step Join(const std::string& master);
  Step Fork();
  Step Refuse(const Turn& turn, std::string why);
  Step FoundOrJoin(const ServerFacts& own, Look look, absl::Duration waited);
  std::optional<std::string> HintedGroup(const ServerFacts& own,
                                         Look look) const;
  Step FoundForRedis();
  Step ObeyRedis(const Turn& turn, bool from_file);
  Next LeaveIfCopy(const Turn& turn);
  void NoteOlderData(Member& phase, const Turn& turn);
  Step FollowLine(Orphaned& phase, const Turn& turn, bool may_tell);
  Step Meet(const Lead& lead, const Turn& turn);
  Step MeetAsReplica(const Lead& lead, const Turn& turn);
  Step Yield(const Lead& rival, MonoTime now);

  PlacementState state_;
  Settings settings_;
  std::string seed_;  // when the node was opened
  Phase phase_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_PLACEMENT_H_
