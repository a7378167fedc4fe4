// Events tell the replication core what has happened; actions tell the shell
// what to do. Both are plain values, so a core's whole life can be recorded and
// replayed.
//
// Actions are executed in order. Persist, SyncLog and CommitStaging are barriers: the
// actions after them are executed only when they are on disk. If such a write
// fails, the core already holds a state that the disk does not have, so it is
// always told StorageFailed.
#ifndef VIGIL_REPLICATION_PROTOCOL_ACTION_H_
#define VIGIL_REPLICATION_PROTOCOL_ACTION_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/record/digest.h"
#include "replication/protocol/change_request.h"
#include "replication/protocol/member_messages.h"
#include "replication/protocol/member_state.h"
#include "replication/protocol/message.h"
#include "replication/protocol/options.h"
#include "vigil/status.h"

namespace vigil::replication {

// A stream to or from another member. The shell numbers inbound streams, the
// core outbound ones (kOutboundLink).
using LinkId = uint64_t;
// Set in the core's numbers, so that they never equal the shell's.
inline constexpr LinkId kOutboundLink = LinkId{1} << 63;

// Identifies the caller who waits for an answer.
using Token = uint64_t;

// --- Events

// The engine's watermarks. Comes before any other event if they have moved.
struct LogProgressed {
  uint64_t last = 0;
  uint64_t held = 0;  // handed to the operating system
  uint64_t durable = 0;
  uint64_t bytes = 0;  // appended by writers, up to `last` or before
  // The data of this log are on disk only (Engine::loading).
  bool loading = false;
};
// The outcome of a CloseGate action: no writer's record follows `last`.
struct GateClosed {
  uint64_t last = 0;
};
struct StorageFailed {};
struct Ticked {
  // The node itself was stalled since the last tick. It could not read messages
  // then, so a silent peer need not be dead.
  bool stalled = false;
};

// As Replicator::SetOptions.
struct OptionsChanged {
  Options options;
};

struct FenceAsked {
  Token token;
  FenceRequest request;
};
struct PromoteAsked {
  Token token;
  PromoteRequest request;
};
struct ReplicaOfAsked {
  Token token;
  ReplicaOfRequest request;
};
struct DrainAsked {
  DrainRequest request;
};
// This node leaves its group, and founds another one with its data (protocol.md, "Detaching").
struct DetachAsked {};
// The outcome of a ReplicateDurably action: the end of the log at that moment.
struct ReplicationBegun {
  uint64_t last = 0;
};

// A reader on this node wants data with every acknowledged write. Answered when
// this node's log has them. If the master changes, the next one is asked, until
// the deadline.
struct ReadAsked {
  Token token;
  MonoTime deadline;
};
// The reader has read in `epoch`, and saw records up to `index` at most.
// Answered when they are committed in that epoch.
struct CommitAsked {
  Token token;
  Epoch epoch;
  uint64_t index = 0;
  MonoTime deadline;
};
// A reader wants data with at least this record. Answered when the log has it.
struct RecordAsked {
  Token token;
  Epoch epoch;  // that wrote it
  uint64_t index = 0;
  MonoTime deadline;
};
// A caller asks for a change of members. Answered when it is committed, or at
// the deadline.
struct ChangeAsked {
  Token token;
  ChangeRequest request;
  MonoTime deadline;
};
// A caller asks for a comparison of all copies.
struct CheckAsked {
  Token token;
};
// The engine has ended a DigestRequest, or has applied a verdict.
struct DigestTaken {
  engine::TakenDigest taken;
};
struct VerdictApplied {
  std::string verdict;
};
// The caller no longer waits for the answer.
struct ReadGivenUp {
  Token token;
};

struct MessageReceived {
  LinkId link = 0;
  Message message;
  // With a Hello only: this node's log holds every record from this index on.
  // It should be the index after the common position. UINT64_MAX: none is
  // known.
  uint64_t log_holds_from = UINT64_MAX;
  // With a Hello only: the log holds the records that follow the replica's
  // staged log.
  bool log_follows_staged = false;
  // With Records only: the configurations among them.
  std::vector<ConfigurationLog::Entry> configurations = {};
};
// The outcome of an AppendConfiguration action.
struct ConfigurationAppended {
  uint64_t index = 0;
};
struct LinkClosed {
  LinkId link = 0;
  std::string why;
};
// The outcome of a BeginRewind action: the keys that the tail touched, in
// pieces.
struct TailRead {
  LinkId link = 0;
  std::vector<std::string> keys;
};
// An Apply, KeepDropped, Begin... or Stage... action of this link failed.
// Nothing of it was applied, and the later actions of its step were not
// executed.
struct ApplyFailed {
  LinkId link = 0;
  std::string why;
};

using Event = std::variant<LogProgressed, GateClosed, StorageFailed, Ticked, OptionsChanged,
                           FenceAsked, PromoteAsked, ReplicaOfAsked, ReadAsked, CommitAsked,
                           RecordAsked, ReadGivenUp, ChangeAsked, ConfigurationAppended,
                           MessageReceived, LinkClosed, TailRead, ApplyFailed, DrainAsked,
                           ReplicationBegun, CheckAsked, DigestTaken, VerdictApplied, DetachAsked>;

// --- Actions

struct Persist {
  MemberState state;
};
struct CloseGate {};  // answered by GateClosed before any other event
struct OpenGate {     // appends these records first
  std::string epoch_record;
  std::string configuration_record;  // empty: none
};
struct ReopenGate {};  // in the same epoch
// Has the replicas sent the whole log now, and sync it. Answered by
// ReplicationBegun before any other event.
struct ReplicateDurably {};

// Appends a configuration while the gate is open for writers. Answered by
// ConfigurationAppended before any other event.
struct AppendConfiguration {
  std::string record;
};

// Has all nodes take a digest. Answered by DigestTaken.
struct TakeDigest {
  engine::DigestRequest request;
};
struct AppendVerdict {
  std::string verdict;
};

struct Dial {
  LinkId link = 0;
  std::string address;
  Hello hello;
};
struct CloseLink {
  LinkId link = 0;
  std::string why;
};
// Answers a Hello and, after a Welcome, feeds the link until it is closed. For
// a full sync the feeder sets `from` to the index where its snapshot began.
struct Feed {
  // When the sender holds a record, for Records::held. A replica tells nothing.
  enum class Holding { kUntold, kPersisted, kSynced };

  LinkId link = 0;
  std::variant<Welcome, Refused> answer;
  StagedSync staged;   // where a resumed full sync continues
  uint64_t nonce = 0;  // the Hello's
  Holding holding = Holding::kUntold;
  size_t window_bytes = SendWindow::kBytesMax;
};
// Keys that the replica on this link asks for. Its feeder answers.
struct FeedKeys {
  LinkId link = 0;
  RewindKeys keys;
};
struct SendAck {
  LinkId link = 0;
  ReplicaAck ack;
};
// The feeders send the number of this ReadIndex round (read_index.h), at once
// if it is not 0. Rounds belong to one epoch; 0 begins a new one.
struct AskRound {
  uint64_t round = 0;
};
// The replica's reads up to the number `read` must see the log up to `index`.
struct TellRead {
  LinkId link = 0;
  uint64_t read = 0;
  uint64_t index = 0;
};
// Asks for the log to be synced up to `index` soon. LogProgressed tells when it
// is.
struct RequestSync {
  uint64_t index = 0;
};
// Syncs the whole log.
struct SyncLog {};
// Unlike an acknowledgement, it is never left out.
struct SendToMaster {
  LinkId link = 0;
  Message message;  // RewindKeys or DigestReport
};

struct Apply {
  LinkId link = 0;
  std::string records;
};
// Saves the records above `after`, which the group does not have, so that they
// can be handed to the application. They count as dropped only once the next
// CommitStaging has succeeded. `history` names their epochs.
struct KeepDropped {
  LinkId link = 0;
  uint64_t after = 0;
  History history;
};
// Answered by TailRead.
struct BeginRewind {
  LinkId link = 0;
  uint64_t common = 0;
};
struct BeginStaging {
  LinkId link = 0;
  uint64_t begin_index = 0;
  uint64_t keys_estimate = 0;  // entries to come; 0: unknown
  uint64_t hash_seed = 0;      // Welcome::hash_seed
  bool repairs = false;        // the present data are damaged
};
struct StageEntries {
  LinkId link = 0;
  std::string records;
  uint64_t floor = 0;  // as in Entries
};
struct StageLog {
  LinkId link = 0;
  std::string records;
};
// Switches to the staged data set. The same write persists the state and the
// list of dropped records: a barrier, too.
struct CommitStaging {
  LinkId link = 0;
  MemberState state;
};
struct DropStaging {};
// A record of the current epoch is committed, so dropped records can no longer
// come back, and the application can be told. Records that `history` contains
// did come back, through another member, and are not reported.
struct SettleDropped {
  History history;
};

// Answers carry the member's view at the moment when they are executed.
struct AnswerFence {
  Token token;
  bool promised = false;
};
struct AnswerPromote {
  Token token;
  bool promoted = false;
  std::string refusal;
};
struct AnswerReplicaOf {
  Token token;
  bool accepted = false;
};

enum class ReadOutcome {
  kConfirmed,
  kLate,      // not confirmed by the deadline, to within a tick
  kNoMaster,  // likewise, and there was no master to ask
  kIsolated,  // this node is master, and too few members are in reach
  kChanged,   // CommitAsked: the epoch or the stream ended; read again
  kLost,      // RecordAsked: the group does not have the record
  kBusy,      // too many questions wait; this one was refused
};
struct AnswerRead {
  Token token;
  ReadOutcome outcome = ReadOutcome::kConfirmed;
  Epoch epoch;     // ReadAsked: the epoch that confirmed it
  MonoTime asked;  // ReadAsked: when it was asked
};

// kDeadlineExceeded: the outcome is unknown. Any other error: nothing was
// changed.
struct AnswerChange {
  Token token;
  absl::Status status;
};

struct AnswerCheck {
  Token token;
  absl::StatusOr<CheckReport> report;
};

// Something worth a line in the log.
struct Report {
  bool warning = false;
  bool about_role = false;  // says why the role or the master changed
  bool step = false;        // of a change that another line sums up: for debugging
  std::string line;
};

using Action = std::variant<Persist, CloseGate, OpenGate, Dial, CloseLink, Feed, FeedKeys, SendAck,
                            AskRound, TellRead, RequestSync, SendToMaster, Apply, KeepDropped,
                            BeginRewind, BeginStaging, StageEntries, StageLog, CommitStaging,
                            DropStaging, SettleDropped, AnswerFence, AnswerPromote, AnswerReplicaOf,
                            AnswerRead, AnswerChange, AppendConfiguration, Report, ReopenGate,
                            ReplicateDurably, SyncLog, TakeDigest, AppendVerdict, AnswerCheck>;
using Actions = std::vector<Action>;

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_ACTION_H_
