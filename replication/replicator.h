// Replicator: the shell around ReplicationCore. One thread at a time owns the
// core, takes one event after the other and executes what the core decided.
//
//   services, sentinel ─▶ inbox ─▶ turn: core.Step ─▶ engine, links, answers
//   links              ─▶                         └─▶ published: role, commit
//
// Whose turn it is: the thread of a link that receives a message runs the core
// itself, if no other thread is doing so, because waking another thread would
// take longer than most messages do. Otherwise the replicator's own thread runs
// it; that one also handles time-outs.
//
// Time: from `clock`. Thread-safety: all public methods may be called from any
// thread.
// Lifetime: `engine`, `transport` and `clock` must outlive it. Stop() ends all
// links and threads; a service may call OnMessage and OnClosed after that,
// which then do nothing.
// Errors: when the engine's storage fails, the member steps down, makes no more
// promises, and says so in its view (healthy).
#ifndef VIGIL_REPLICATION_REPLICATOR_H_
#define VIGIL_REPLICATION_REPLICATOR_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/base/index_signal.h"
#include "engine/base/logger.h"
#include "engine/base/mutex.h"
#include "engine/base/signal.h"
#include "engine/base/thread.h"
#include "engine/engine.h"
#include "replication/core/replication_core.h"
#include "replication/disk_watchdog.h"
#include "replication/dropped/dropped_files.h"
#include "replication/inbox.h"
#include "replication/net/log_rate_limiter.h"
#include "replication/pending_requests.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/log_facts.h"
#include "replication/protocol/member.h"
#include "replication/protocol/options.h"
#include "replication/protocol/transport.h"
#include "replication/status_snapshot.h"
#include "replication/stream/link_table.h"
#include "replication/watchdog.h"

namespace vigil::replication {

class Replicator final : public MemberPort, public LinkAcceptor {
 public:
  // Calls `on_role` after the role, the epoch, the master or
  // is_settled_master() has changed, and `on_log` after log_facts() has changed
  // so that a follower of the log can continue. Both are called in a turn, one
  // call at a time, and must not block or call back in. `dropped`: what happens
  // to writes that the group does not have.
  Replicator(const Options& options, MemberState state, engine::Engine& engine,
             Transport& transport, const Clock& clock, Logger logger,
             std::function<void()> on_role, std::function<void()> on_log = {},
             DroppedOptions dropped = {});
  ~Replicator() override;

  void Start();
  void Stop();  // idempotent

  // --- MemberPort
  MemberView view() const override;
  void Fence(const FenceRequest& request,
             std::function<void(FenceReply)> answer) override;
  void Promote(const PromoteRequest& request,
               std::function<void(PromoteReply)> answer) override;
  void ReplicaOf(const ReplicaOfRequest& request,
                 std::function<void(ReplicaOfReply)> answer) override;

  // --- LinkAcceptor
  LinkId OnAccepted(std::shared_ptr<Link> link) override;
  void OnMessage(LinkId link, Message message) override;
  void OnClosed(LinkId link, std::string why) override;

  // --- For writers.
  // The epoch that this node is master of; {} if it is not. Read it before the
  // write: a record that is appended afterwards belongs to this epoch, or does
  // not count.
  Epoch master_epoch() const;
  // If the replicator's thread hangs, in the disk for example, these two soon
  // say that nobody is in reach.
  bool isolated() const;
  WriteTerms write_terms() const;
  // How far the group has replicated the log of this master's epoch. A record
  // written in that epoch is committed if its index is not above `index`. The
  // outcome of a record of another epoch is unknown.
  CommitPoint commit_point() const { return published_.commit_point(); }
  // Call these before waiting for commit_moved(). AskHeld: a caller waits for
  // single replicas to hold `index`. AskDurable: a caller waits for a quorum to
  // sync it, so the replicas are told to.
  void AskHeld(uint64_t index);
  void AskDurable(uint64_t index);
  // The same for a quorum to hold what is in the log now: the quickest replicas
  // get it at once, and so does this node's own disk.
  void AskQuorum();
  // A caller waits for the replicas to get what is in the log now.
  void ReplicateNow() { links_.SendLogNow(); }
  // Notified when the epoch or the index of commit_point() has changed, or a
  // value that AskHeld or AskDurable asked for. If only the index has changed,
  // only the waiters whose records are now committed wake up.
  IndexSignal& commit_moved() const { return commit_moved_; }

  // --- For readers.
  // This node's data have every write that was acknowledged before this time;
  // {}: not known yet. It rises with each confirmed AskRead, and about once a
  // second by itself.
  MonoTime fresh_as_of() const { return {fresh_as_of_ns_}; }
  // Odd while a full sync or a rewind switches to its data. If it is even, and
  // the same before and after a read of data and log_facts(), they match.
  uint64_t switches() const { return published_.switches(); }
  // Each answer to the questions below comes once, at the deadline at the
  // latest (to within a heartbeat), in a turn or from Stop(). None comes after
  // GiveUpRead(), unless it is under way. Answers must not block or call back
  // in. kBusy, at once and on the caller's thread: too many questions wait
  // already.
  using ReadAnswered = std::function<void(const ReadAnswer&)>;
  // Answered when this node has every write that was acknowledged before the
  // call.
  Token AskRead(MonoTime deadline, ReadAnswered answer);
  // Answered when the log up to `index` is committed in `epoch`.
  Token AskCommit(const Epoch& epoch, uint64_t index, MonoTime deadline,
                  ReadAnswered answer);
  // Answered when the log has the record that the epoch of this number wrote at
  // `index`.
  Token AskRecord(uint64_t epoch, uint64_t index, MonoTime deadline,
                  ReadAnswered answer);
  // Answered when the switch that is under way has ended (switches()).
  Token AskSwitched(MonoTime deadline, ReadAnswered answer);
  void GiveUpRead(Token token);

  // --- For operators. Changes who the members are (replication_changes.cc has
  // the steps). The answer comes once, at the deadline at the latest (to within
  // a heartbeat), as for AskRead:
  //   kFailedPrecondition  this node is not the master
  //   kUnavailable         another change is under way; or, until the deadline,
  //                        the newcomer did not follow or had not caught up, or
  //                        too few members were in reach; nothing was changed
  //   kDeadlineExceeded    the change has begun; its outcome is unknown
  //   kCancelled           the node is being destroyed; the outcome is unknown
  //   others               as for Decide; nothing was changed
  void ChangeMembers(const ChangeRequest& request, MonoTime deadline,
                     std::function<void(const absl::Status&)> answer);

  ReplicatorStatus status() const { return published_.status(); }
  // For followers of the engine's log. Never blocks.
  LogFacts log_facts() const { return published_.log_facts(); }
  // Forgets the dropped writes that the application knows of, so that they are
  // not reported again. REQUIRES: stopped.
  void ForgetTold() { dropped_.Tidy(); }
  // The state for MarkClean (identity.h). REQUIRES: stopped.
  const MemberState& state() const { return core_.state(); }

 private:
  template <typename Question, typename Request>
  void AskMember(PendingRequest asker, const Request& request);
  template <typename Question, typename... Args>
  Token AskAsReader(ReadAnswered answer, const Args&... args);
  uint64_t HeldFromCommon(const Hello& hello) const;
  void Run();
  void Rest(uint64_t seen, MonoTime until);
  void TakeTurn();
  bool TakeEvent();
  void StepAndExecute(Event event);
  void Abandon(Action& action);
  void StepProgress();
  void PublishCommit();
  void AwaitDisk(const MasterCore& leader);
  void LookAtDisk(MonoTime now, bool stalled);
  void LearnAge(MonoTime now);
  void ChooseQuick(const MasterCore& leader);
  bool IsAsked(const CommitPoint& before, const CommitPoint& now) const;
  void TellFollowers();
  void PublishStatus();
  bool UpdateStatus();

  // One overload for each action. False: it failed, and the rest of the step is
  // skipped.
  bool Execute(Persist& action);
  bool Execute(CloseGate& action);
  bool Execute(OpenGate& action);
  bool Execute(Dial& action);
  bool Execute(CloseLink& action);
  bool Execute(Feed& action);
  bool Execute(FeedKeys& action);
  bool Execute(SendAck& action);
  bool Execute(AskRound& action);
  bool Execute(TellRead& action);
  bool Execute(RequestSync& action);
  bool Execute(SendKeys& action);
  bool Execute(Apply& action);
  bool Execute(KeepDropped& action);
  bool Execute(BeginRewind& action);
  bool Execute(BeginStaging& action);
  bool Execute(StageEntries& action);
  bool Execute(StageLog& action);
  bool Execute(CommitStaging& action);
  bool Execute(DropStaging& action);
  bool Execute(SettleDropped& action);
  bool Execute(AnswerFence& action);
  bool Execute(AnswerPromote& action);
  bool Execute(AnswerReplicaOf& action);
  bool Execute(AnswerRead& action);
  bool Execute(AnswerChange& action);
  bool Execute(AppendConfiguration& action);
  bool Execute(Report& action);
  bool Check(const absl::Status& status, LinkId link);
  bool CheckBarrier(const absl::Status& status);

  const Options options_;
  engine::Engine& engine_;
  const Clock& clock_;
  const Logger logger_;
  const std::function<void()> on_role_;
  const std::function<void()> on_log_;
  // The thread sleeps on the engine's own signal, so that progress on disk and
  // a new event wake it alike.
  Signal& bell_;
  // Without a disk: naps left before the thread sleeps until the next record,
  // and the last index that the core was told of.
  std::atomic<int> naps_{0};
  std::atomic<uint64_t> told_last_{0};
  Inbox inbox_;
  std::atomic<bool> stopped_{false};
  mutable Watchdog pulse_;  // of the replicator's own thread

  // Held by the thread that runs the core. Guards everything from here to
  // dropped_, and links_ except for its thread-safe methods. It is held during
  // disk writes, so only the replicator's own thread may wait for it.
  Mutex turn_;
  ReplicationCore core_;
  LogProgressed told_;
  bool disk_ahead_ = false;  // of told_, and a commit waits for it
  bool told_settled_ = false;
  MonoTime ticked_at_;
  MonoTime age_asked_at_;
  DiskWatchdog disk_watch_;
  bool failure_told_ = false;  // of the storage
  std::vector<LinkId> quick_;  // streams to the quickest replicas
  std::string role_reason_;    // of the next change of role
  LogRateLimiter said_;
  std::vector<Event> outcomes_;  // of actions, to be stepped next
  DroppedFiles dropped_;

  PendingRequests askers_;
  StatusSnapshot published_;
  std::atomic<int64_t> fresh_as_of_ns_{0};  // written in a turn
  std::atomic<uint64_t> held_asked_{0};
  FeedMarks feed_marks_;              // of the current epoch
  mutable IndexSignal commit_moved_;  // or the role changed

  LinkTable links_;
  Thread thread_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_REPLICATOR_H_
