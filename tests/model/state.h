// State: the whole of a modelled group, as one value.
//
// It includes the messages in flight. Answers, Promotes, welcomes and the streams of masters are
// never removed. That models loss (nobody reads them), delay, duplication and reordering at once.
// Everything about a member is stored in that member. So a permutation of `members` is the same
// state with other names, and Sort turns all of them into one.
#ifndef VIGIL_TESTS_MODEL_STATE_H_
#define VIGIL_TESTS_MODEL_STATE_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <type_traits>
#include <utility>

#include "tests/model/log.h"

namespace vigil::model {

inline constexpr int kMembers = 4;
using Members = uint8_t;  // a set: bit i is member i

enum class Violation : uint8_t {
  kNone,
  kTwoMasters,      // invariant 1
  kTwoContents,     // invariant 2
  kLostWrite,       // invariant 3, and 4 for what a read has shown
  kStaleRead,       // invariant 4
  kUnformedMaster,  // invariant 6
  kSecondLineage,   // an empty member leads although another one has data
  kNoWayOn,         // a state from which the group cannot go on
};

// What has passed between one member and the leader and master of one epoch.
struct Dealings {
  // With the leader. The member's answer to Fence. `stale`: the member has restarted since, so it
  // has another nonce.
  Position answered_at;
  // The position in the Promote, if one was sent to this member.
  Position promote_at;
  uint8_t answered : 1 = 0;
  uint8_t answered_formed : 1 = 0;
  uint8_t answered_exact : 1 = 0;
  uint8_t answer_stale : 1 = 0;
  uint8_t promote : 1 = 0;
  uint8_t promote_all : 1 = 0;  // by the all-members rule
  uint8_t promote_stale : 1 = 0;
  uint8_t answered_wiped : 1 = 0;  // under the identity after the wipe
  uint8_t promote_records = 0;     // new identities, as in Record::target
  // With the master, while it is master: the last index acknowledged to it.
  uint8_t acked = 0;
  // Where the master's log ended when it read the nonce of this start of the member; 0: it has not
  // read it.
  uint8_t formed_at = 0;
};

struct Member {
  Log log;
  std::array<Dealings, kEpochs + 1> with{};  // by epoch; [0] is unused
  Epoch promise = 0;
  Epoch master = 0;     // of this epoch; 0: replica
  uint8_t begun = 0;    // set of epochs: those that it began as master
  uint8_t held = 0;     // as master: handed to the operating system up to here
  uint8_t durable = 0;  // fsynced up to here
  Position kept;        // if fuzzy: the last exact position
  uint8_t formed : 1 = 0;
  uint8_t fuzzy : 1 = 0;      // in the middle of a full sync, in memory only
  uint8_t gone : 1 = 0;       // wiped: what comes back is a newcomer
  uint8_t reader : 1 = 0;     // the master that a read waits at
  uint8_t confirmed : 1 = 0;  // has answered the read's round
  uint8_t drained : 1 = 0;    // a master that has begun to hand over
  uint8_t unused : 2 = 0;
  // Scope::wiped_return. The bit that stands for its new identity in an epoch record (0: it has its
  // first one), and what the old identity had promised.
  uint8_t new_identity = 0;
  Epoch lost_promise = 0;
  // Scope::replicas_commit. Like `begun`, but as the replicas know it: a wipe does not clear it.
  uint8_t reported = 0;
  uint8_t padding[2] = {};

  Position position() const { return fuzzy ? kept : log.LastPosition(); }
  // Whether this log names the identity that it has now.
  bool IsRecordedIn(const Log& any) const {
    return new_identity == 0 || (any.NewIdentities() & new_identity) != 0;
  }
  bool HasBegun(Epoch epoch) const { return begun >> epoch & 1; }
};

// How often each event may still happen.
struct Budget {
  uint8_t writes = 0;
  uint8_t changes = 0;
  uint8_t kills = 0;
  uint8_t power_cuts = 0;
  uint8_t wipes = 0;
  uint8_t reads = 0;
};

// The most that the master of an epoch has said of itself. Like its stream, this may still be
// delivered at any time.
struct Report {
  uint8_t held = 0;
  uint8_t has_committed = 0;
};

struct State {
  std::array<Member, kMembers> members{};
  // By epoch: all that its master has ever appended. Any prefix of it may still be delivered at any
  // time.
  std::array<Log, kEpochs + 1> streams{};
  // How far each stream was acknowledged at kQuorum by its master, or read.
  std::array<uint8_t, kEpochs + 1> committed{};
  // How far it was acknowledged at kQuorumDurable, or by default if Scope::diskless is set.
  std::array<uint8_t, kEpochs + 1> durably{};
  // Scope::replicas_commit. How far a replica has acknowledged a stream at kQuorum, if that was
  // beyond `committed`. No master knows of it.
  std::array<uint8_t, kEpochs + 1> concluded{};
  std::array<Report, kEpochs + 1> reports{};
  Budget left;
  Position read_must_see;  // the greatest commit when the read arrived
  uint8_t read_saw = 0;    // Scope::replicas_commit: the end of the log then
  uint8_t reading = 0;
  Violation violation = Violation::kNone;

  // How far anyone has acknowledged the stream of `epoch` at kQuorum.
  int Acknowledged(Epoch epoch) const { return std::max(committed[epoch], concluded[epoch]); }

  // Sorts members `from` to `to` - 1: symmetric states become equal.
  void Sort(int from, int to) {
    std::sort(members.begin() + from, members.begin() + to, [](const Member& a, const Member& b) {
      return std::memcmp(&a, &b, sizeof(Member)) < 0;
    });
  }

  friend bool operator==(const State& a, const State& b) {
    return std::memcmp(&a, &b, sizeof(State)) == 0;
  }
  template <typename H>
  friend H AbslHashValue(H h, const State& s) {
    return H::combine_contiguous(std::move(h), reinterpret_cast<const unsigned char*>(&s),
                                 sizeof(s));
  }
};

// Compared and hashed as bytes.
static_assert(std::has_unique_object_representations_v<Member>);
static_assert(std::has_unique_object_representations_v<State>);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_STATE_H_
