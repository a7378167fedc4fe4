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
  std::string name;  // "+sdown"
  std::string text;  // "master a 127.0.0.1 7001"
  friend bool operator==(const SentinelEvent&, const SentinelEvent&) = default;
};

// --- Events: what happened.

struct TimePassed {};

// As Monitor::SetOptions.
struct OptionsChanged {
  Options options;
};

// Another sentinel asks a question. A Reply or PassToMember with the same token
// answers it.
struct QuestionAsked {
  uint64_t token = 0;
  Question question;
};

// An Ask was answered. `round` is the Ask's.
struct Answered {
  std::string from;
  uint64_t round = 0;
  Answer answer;
};

enum class Failure {
  kRefused,  // the host answers, but the process does not exist: it has died
  kTimeout,
  kUnwelcome,  // one node rejects the other: certificate, secret, group, ...
  kOther,      // also: the peer declined to answer
};

// An Ask got no answer, or an answer to something else.
struct AskFailed {
  std::string to;
  Topic topic = Topic::kPing;
  uint64_t round = 0;
  Failure failure = Failure::kOther;
  std::string why;
  Reason reason = {};
};

// A SaveState failed. The actions after it were not executed.
struct SaveFailed {
  std::string why;
};

// The operator asks for a forced recovery. It is tried for `timeout`, whenever
// Status::recovery has exactly these survivors.
struct RecoveryAsked {
  std::vector<replication::Member> survivors;
  absl::Duration timeout;
};

// The application asks for another master. A Reply with the same token answers
// it, by the deadline; only its status counts (Admin::Failover).
struct FailoverAsked {
  uint64_t token = 0;
  std::string target;  // empty: the best member
  MonoTime deadline;
  // This node is about to close. It only has to get rid of the role, and only if
  // the others can do without it.
  bool leaving = false;
  uint64_t epoch = 0;  // for a witness: of the master that is meant; 0: the present one
};

// NodeAdmin::TakeOver. It is tried until the deadline.
struct TakeoverAsked {
  MonoTime deadline;
};

// Something may have changed: ping everybody now.
struct PingsAsked {};

using Event = std::variant<TimePassed, OptionsChanged, QuestionAsked, Answered, AskFailed,
                           SaveFailed, FailoverAsked, RecoveryAsked, TakeoverAsked, PingsAsked>;

// --- Actions: what to do, in the order of the list.

// Ask `to` at `address`. If `to` is this node's own name, ask its own member.
// Exactly one Answered or AskFailed follows, except that the own member may
// never answer.
struct Ask {
  std::string to;
  std::string address;
  uint64_t round = 0;
  Question question;
  absl::Duration timeout;
  // Also ask each address that DNS lists for this one. Each has an outcome of its own.
  bool all_listed = false;
};

// The answer to the QuestionAsked with this token.
struct SendReply {
  uint64_t token = 0;
  absl::StatusOr<Answer> answer;
};

// Pass the question with this token to the own member, and reply with the
// member's answer.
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

// For the own member.
struct DrainMember {
  replication::DrainRequest request;
};

using Action = std::variant<Ask, SendReply, PassToMember, SaveState, Announce, DrainMember>;

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_STEP_H_
