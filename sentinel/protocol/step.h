// The input of a sentinel's core (Event) and its output (Action).
#ifndef VIGIL_SENTINEL_PROTOCOL_STEP_H_
#define VIGIL_SENTINEL_PROTOCOL_STEP_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/reason.h"
#include "engine/concurrency/clock.h"
#include "sentinel/protocol/messages.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

// An event that is announced to users; see event_names.h.
struct SentinelEvent {
  std::string name;  // For example "+sdown".
  std::string text;  // For example "master a 127.0.0.1 7001".
  friend bool operator==(const SentinelEvent&, const SentinelEvent&) = default;
};

// --- Events: what happened.

struct TimePassed {};

// Monitor::SetOptions was called.
struct OptionsChanged {
  Options options;
};

// Another sentinel asks a question. A SendReply or PassToMember with the same token answers it.
struct QuestionAsked {
  uint64_t token = 0;
  Question question;
};

// An Ask was answered. `round` is copied from that Ask.
struct Answered {
  std::string from;
  uint64_t round = 0;
  Answer answer;
};

enum class Failure {
  kRefused,  // the process has died, or a firewall rejects the connection
  kTimeout,
  kRejected,  // one node rejects the other: certificate, secret, group, ...
  kOther,     // any other failure, including a peer that declined to answer
};

// An Ask got no answer, or an answer of the wrong kind.
struct AskFailed {
  std::string to;
  Topic topic = Topic::kPing;
  uint64_t round = 0;
  Failure failure = Failure::kOther;
  std::string why;
  Reason reason = {};
  // True if the address is one of this host, and nothing listens there. Set only for a witness.
  bool is_vacant = false;
};

// A SaveState failed. The actions after it were not executed.
struct SaveFailed {
  std::string why;
};

// The operator asks for a forced recovery. The request stays in force for `timeout`. During that
// time the recovery is attempted only while exactly these members would survive it
// (Status::recovery).
struct RecoveryAsked {
  std::vector<replication::Member> survivors;
  absl::Duration timeout;
};

// The application asks for another master (Admin::Failover). A SendReply with the same token
// answers by the deadline. Only the status of that reply matters.
struct FailoverAsked {
  uint64_t token = 0;
  std::string target;  // The new master, or empty for the best member.
  MonoTime deadline;
  // True if this node is about to close. It then only needs to stop being master, and hands over
  // only if the other members are a quorum without it.
  bool leaving = false;
  // Only for a witness: the epoch of the master to replace, or 0 for the present one.
  uint64_t epoch = 0;
};

// NodeAdmin::TakeOver was called. The takeover is tried until the deadline.
struct TakeoverAsked {
  MonoTime deadline;
};

// Tells a witness to ping all nodes now, because the group may have changed.
struct PingsAsked {};

using Event = std::variant<TimePassed, OptionsChanged, QuestionAsked, Answered, AskFailed,
                           SaveFailed, FailoverAsked, RecoveryAsked, TakeoverAsked, PingsAsked>;

// --- Actions: what to do. They must be executed in the order in which Step() returns them.

// Ask `to` at `address`. If `to` is this node's own name, ask the local member. Exactly one
// Answered or AskFailed follows, except that the local member may never answer.
struct Ask {
  std::string to;
  std::string address;
  uint64_t round = 0;
  Question question;
  absl::Duration timeout;
  // If true, also ask each address that DNS lists for `address`. Each gets its own outcome.
  bool all_listed = false;
};

// The answer to the QuestionAsked with this token.
struct SendReply {
  uint64_t token = 0;
  absl::StatusOr<Answer> answer;
};

// Pass the question with this token to the local member, and reply with that member's answer.
struct PassToMember {
  uint64_t token = 0;
  Question question;
};

// A barrier: the actions after it wait until these bytes are durable.
struct SaveState {
  std::string bytes;
};

struct Announce {
  SentinelEvent event;
};

// Pass `request` to the local member, for example to pause its writes.
struct DrainMember {
  replication::DrainRequest request;
};

using Action = std::variant<Ask, SendReply, PassToMember, SaveState, Announce, DrainMember>;

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_STEP_H_
