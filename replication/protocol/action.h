// The inputs and outputs of ReplicationCore. Events report to the core what has happened. Actions
// are the core's instructions to the shell, which is the code that does the I/O (replicator.h).
// Both are plain values, so a core's whole run can be recorded and replayed.
//
// Actions are executed in order. Persist, SyncLog and CommitStaging are barriers: later actions run
// only after the barrier's write is on disk. If that write fails, the core already has a state that
// the disk lacks, so the core always receives StorageFailed.
//
// "The gate" is the engine's write gate. Writers can append to the log only while the gate is open.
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

// A stream to or from another member. The shell numbers inbound streams, the core outbound ones
// (kOutboundLink).
using LinkId = uint64_t;
// This bit is set in the IDs that the core assigns, so that they never collide with the shell's
// IDs.
inline constexpr LinkId kOutboundLink = LinkId{1} << 63;

// Identifies the caller who waits for an answer.
using Token = uint64_t;

// --- Events

// Reports how far the engine's log has been appended, written and synced. If these indexes have
// moved, this event is delivered before any other.
struct LogProgressed {
  uint64_t last = 0;
  uint64_t held = 0;  // The last index handed to the operating system.
  uint64_t durable = 0;
  uint64_t bytes = 0;  // The bytes appended by writers. Never includes records after `last`.
  // True while the data are only on disk and not in memory (Engine::loading).
  bool loading = false;
  // The last index for which a write has waited for the in-sync replicas (InSyncReplicas).
  uint64_t awaited = 0;
};
// The outcome of a CloseGate action: no writer's record follows `last`.
struct GateClosed {
  uint64_t last = 0;
};
struct StorageFailed {
  bool in_commit_staging = false;  // True if the engine has kept its old data and history.
};
struct Ticked {
  // True if this node itself has stalled since the last tick. It could not read messages during
  // that time, so a silent peer may still be alive.
  bool stalled = false;
  // How late this tick is, if at least one tick was missed. The node did not run during that time.
  absl::Duration pause = {};
};

// Returns the tick that comes `gap` after the previous tick.
inline Ticked TickAfter(absl::Duration gap, const Options& options) {
  return {.stalled = gap > options.link_timeout / 2,
          .pause = gap > 2 * options.tick() ? gap - options.tick() : absl::ZeroDuration()};
}

// Delivers the options passed to Replicator::SetOptions.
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

// A reader on this node needs to see every acknowledged write. The core answers once this node's
// log has all of them. If the master changes, the core asks the next master, until the deadline.
struct ReadAsked {
  Token token;
  MonoTime deadline;
  // True if nobody waits for the answer. The request and its round then travel with heartbeats.
  bool is_routine = false;
};
// A reader has read in `epoch`, and may have seen records up to `index`. The core answers once
// these records are committed in that epoch.
struct CommitAsked {
  Token token;
  Epoch epoch;
  uint64_t index = 0;
  MonoTime deadline;
};
// A reader needs to see a particular record. The core answers once the log contains the record.
struct RecordAsked {
  Token token;
  Epoch epoch;  // The epoch in which the record was written.
  uint64_t index = 0;
  MonoTime deadline;
};
// A caller requests a membership change. The core answers when the change is committed, or at the
// deadline.
struct ChangeAsked {
  Token token;
  ChangeRequest request;
  MonoTime deadline;
};
// A caller requests a consistency check, which compares the data of all nodes.
struct CheckAsked {
  Token token;
};
// DigestTaken: the engine has finished a DigestRequest.
// CheckResultApplied: the engine has applied a record with the result of a consistency check.
struct DigestTaken {
  engine::TakenDigest taken;
};
struct CheckResultApplied {
  std::string check_result;
};
// The caller no longer waits for the answer.
struct ReadGivenUp {
  Token token;
};

struct MessageReceived {
  LinkId link = 0;
  Message message;
  // Only for a Hello: this node's log has every record from this index on. The shell checks a
  // single candidate, the first index after the prefix that both nodes' logs share. The value is
  // UINT64_MAX if this node's log can no longer be read from there.
  uint64_t log_holds_from = UINT64_MAX;
  // Only for a Hello: true if this node's log has the records needed to resume Hello::staged.
  bool log_follows_staged = false;
  // Only for Records: the configurations contained in the records.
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
// The outcome of a BeginRewind action: the keys that the records to be undone have changed, in
// batches.
struct TailRead {
  LinkId link = 0;
  std::vector<std::string> keys;
};
// An Apply, KeepDropped, Begin... or Stage... action for this link has failed. The action had no
// effect, and the remaining actions of the same step were skipped.
struct ApplyFailed {
  LinkId link = 0;
  std::string why;
};

using Event =
    std::variant<LogProgressed, GateClosed, StorageFailed, Ticked, OptionsChanged, FenceAsked,
                 PromoteAsked, ReplicaOfAsked, ReadAsked, CommitAsked, RecordAsked, ReadGivenUp,
                 ChangeAsked, ConfigurationAppended, MessageReceived, LinkClosed, TailRead,
                 ApplyFailed, DrainAsked, ReplicationBegun, CheckAsked, DigestTaken,
                 CheckResultApplied, DetachAsked>;

// --- Actions

struct Persist {
  MemberState state;
};
struct CloseGate {};  // Stops writes. The next event is GateClosed.
struct OpenGate {     // Appends the records below, then admits writes.
  std::string epoch_record;
  std::string configuration_record;  // Empty if no configuration needs to be recorded.
};
struct ReopenGate {};  // Admits writes again, in the same epoch.
// Sends the whole log to the replicas now, and asks them to sync it. The next event is
// ReplicationBegun.
struct ReplicateDurably {};

// Appends a configuration while the gate is open for writers. Answered by ConfigurationAppended
// before any other event.
struct AppendConfiguration {
  std::string record;
};

// Makes all nodes compute a digest of their data. This node's result arrives as DigestTaken.
struct TakeDigest {
  engine::DigestRequest request;
};
struct AppendCheckResult {
  std::string check_result;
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
// Answers a Hello. If the answer is a Welcome, streams data on the link until the link is closed.
// For a full sync, the Feeder sets Welcome::from to the index at which its snapshot began.
struct Feed {
  // Selects whether the sender reports its last persisted index or its last synced index in
  // Records::held. A replica that relays the log to another replica reports neither.
  enum class Holding { kNotReported, kPersisted, kSynced };

  LinkId link = 0;
  std::variant<Welcome, Refused> answer;
  StagedSync staged;   // where a resumed full sync continues
  uint64_t nonce = 0;  // Copied from Hello::nonce.
  Holding holding = Holding::kNotReported;
  size_t window_bytes = SendWindow::kBytesMax;
};
// Passes the keys that a rewinding replica has requested to the link's Feeder, which sends their
// entries.
struct FeedKeys {
  LinkId link = 0;
  RewindKeys keys;
};
struct SendAck {
  LinkId link = 0;
  ReplicaAck ack;
};
// Sends the number of a new ReadIndex round (read_index.h) to the replicas immediately. Rounds are
// numbered per epoch. Round 0 only resets the number for a new epoch.
struct AskRound {
  uint64_t round = 0;
};
// Sends a read index to a replica: its reads numbered up to `read` must see the log up to `index`.
struct SendReadIndex {
  LinkId link = 0;
  uint64_t read = 0;
  uint64_t index = 0;
};
// Asks for the log to be synced up to `index` soon. LogProgressed reports the completion.
struct RequestSync {
  uint64_t index = 0;
};
// Syncs the whole log.
struct SyncLog {};
// Sends a message to the master. Unlike an acknowledgement, it is never superseded by a later
// message.
struct SendToMaster {
  LinkId link = 0;
  Message message;  // RewindKeys or DigestReport
};

struct Apply {
  LinkId link = 0;
  std::string records;
};
// Saves the records above `after`, which the group does not have, so that they can be handed to the
// application. They count as dropped only once the next CommitStaging has succeeded. `history`
// names their epochs.
struct KeepDropped {
  LinkId link = 0;
  uint64_t after = 0;
  History history;
};
// Starts undoing the records after the index `common`. The outcome is a TailRead event.
struct BeginRewind {
  LinkId link = 0;
  uint64_t common = 0;
};
struct BeginStaging {
  LinkId link = 0;
  uint64_t begin_index = 0;
  uint64_t keys_estimate = 0;  // The expected number of entries, or 0 if unknown.
  uint64_t hash_seed = 0;      // Welcome::hash_seed
  bool repairs = false;        // True if the full sync replaces corrupt data.
};
struct StageEntries {
  LinkId link = 0;
  std::string records;
  uint64_t floor = 0;  // See Entries::floor.
};
struct StageLog {
  LinkId link = 0;
  std::string records;
};
// Switches to the staged data set. The same atomic write persists `state` and the list of dropped
// records.
struct CommitStaging {
  LinkId link = 0;
  MemberState state;
};
struct DropStaging {};
// Reports the dropped records to the application. The core issues this action once the current
// epoch has committed a record, because dropped records can then no longer come back. Records that
// `history` contains did come back through another member, and are not reported.
struct SettleDropped {
  History history;
};

// The shell adds the member's current MemberView to each of the next three answers.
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
  kLate,      // The read was still waiting at its deadline.
  kNoMaster,  // The deadline passed while there was no master to ask.
  kIsolated,  // This node is master, but cannot reach a quorum.
  kChanged,   // CommitAsked: the epoch or the stream ended, so the reader must read again.
  kLost,      // RecordAsked: the group does not have the record
  kBusy,      // The request was rejected because too many requests are queued.
};
struct AnswerRead {
  Token token;
  ReadOutcome outcome = ReadOutcome::kConfirmed;
  Epoch epoch;     // For ReadAsked: the epoch of the master that gave the read index.
  MonoTime asked;  // For ReadAsked: when the core received the request.
};

// Answers ChangeAsked. After kDeadlineExceeded the outcome is unknown. After any other error
// nothing was changed.
struct AnswerChange {
  Token token;
  absl::Status status;
};

struct AnswerCheck {
  Token token;
  absl::StatusOr<CheckReport> report;
};

// Writes a message to the logger.
struct Report {
  bool warning = false;
  bool about_role = false;  // True if the message explains a change of role or master.
  bool step = false;        // True for an intermediate step, which is logged at debug level.
  std::string line;
};

using Action = std::variant<Persist, CloseGate, OpenGate, Dial, CloseLink, Feed, FeedKeys, SendAck,
                            AskRound, SendReadIndex, RequestSync, SendToMaster, Apply, KeepDropped,
                            BeginRewind, BeginStaging, StageEntries, StageLog, CommitStaging,
                            DropStaging, SettleDropped, AnswerFence, AnswerPromote, AnswerReplicaOf,
                            AnswerRead, AnswerChange, AppendConfiguration, Report, ReopenGate,
                            ReplicateDurably, SyncLog, TakeDigest, AppendCheckResult, AnswerCheck>;
using Actions = std::vector<Action>;

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_ACTION_H_
