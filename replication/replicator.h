// Replicator: the shell around ReplicationCore, and the node's one entry to
// replication. It connects these parts:
//
//   callers ─▶ PendingRequests ─▶ Inbox ─▶ CoreLoop ─▶ CoreDriver
//   links ───────────────────────▶                         │
//      ▲                                                   ▼
//      └──── LinkTable ◀──── ExecuteActions, StatusPublisher ─▶ role, commit
//
// A "turn" is the time in which one thread runs the core (core_loop.h).
//
// Time: from `clock`. Thread-safety: all public methods may be called from any
// thread.
// Lifetime: `engine`, `transport` and `clock` must outlive it. Stop() ends all
// links and threads; a service may call OnMessage and OnClosed after that,
// which then do nothing.
// Errors: when the engine's storage fails, the member steps down, makes no more
// promises, and says so in its view (healthy). While a transaction hangs
// (LockWatchdog) its view says the same, and it obeys a Fence but does not
// answer with a promise.
#ifndef VIGIL_REPLICATION_REPLICATOR_H_
#define VIGIL_REPLICATION_REPLICATOR_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/index_signal.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/core_driver.h"
#include "replication/core_loop.h"
#include "replication/dropped/dropped_files.h"
#include "replication/inbox.h"
#include "replication/pending_requests.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/log_facts.h"
#include "replication/protocol/member.h"
#include "replication/protocol/options.h"
#include "replication/protocol/transport.h"
#include "replication/status_publisher.h"
#include "replication/status_snapshot.h"
#include "replication/stream/link_table.h"
#include "replication/watchdog.h"

namespace vigil::replication {

class Replicator final : public MemberPort, public LinkAcceptor {
 public:
  // Calls `on_role` after the role, the epoch, the master,
  // is_settled_master() or the copies that differ have changed, and `on_log` after log_facts() has changed
  // so that a reader of the log can continue. Both are called in a turn, one
  // call at a time, and must not block or call back in. `dropped`: what happens
  // to writes that the group does not have. `on_attachment` gets what the master has sent with
  // SendLogTo(), on a thread of the transport, outside a turn; it may call back in.
  Replicator(const Options& options, MemberState state, engine::Engine& engine,
             Transport& transport, const Clock& clock, Logger logger, std::function<void()> on_role,
             std::function<void()> on_log = {}, DroppedOptions dropped = {},
             std::function<void(std::string_view)> on_attachment = {});
  ~Replicator() override;

  // `on_tick` is called with each tick. It may be empty. `is_watched` says whether
  // somebody needs each commit soon, without asking for it. If not, a master
  // without replicas commits when a caller asks, and with each tick. Notify
  // engine.progress() when it becomes true. Neither may block.
  void Start(
      std::function<void()> on_tick = nullptr,
      std::function<bool()> is_watched = [] { return true; }) {
    loop_.Start(std::move(on_tick), std::move(is_watched));
  }
  void Stop();  // idempotent
  // Does not wait. One caller at a time. REQUIRES: only priority, policy, the two
  // min_replicas_ options, heartbeat, link_timeout and isolation_timeout have changed.
  void SetOptions(const Options& options);

  // --- MemberPort
  MemberView view() const override;
  void Fence(const FenceRequest& request, std::function<void(FenceReply)> answer) override;
  void Promote(const PromoteRequest& request, std::function<void(PromoteReply)> answer) override;
  void ReplicaOf(const ReplicaOfRequest& request,
                 std::function<void(ReplicaOfReply)> answer) override;
  void Drain(const DrainRequest& request) override { inbox_.Put(DrainAsked{request}); }
  // Does not wait. The view has a new identity when the node has detached.
  void Detach() { inbox_.Put(DetachAsked{}); }
  // Every later view says so. Returns whether it is a change.
  bool SetApplicationHealthy(bool healthy) {
    return publisher_.snapshot().SetApplicationHealthy(healthy);
  }

  // --- LinkAcceptor
  LinkId OnAccepted(std::shared_ptr<Link> link) override;
  void OnMessage(LinkId link, Message message) override;
  void OnClosed(LinkId link, std::string why) override;

  // --- For writers.
  // The epoch that this node is master of; {} if it is not. Read it before the
  // write: a record that is appended afterwards belongs to this epoch, or does
  // not count.
  Epoch master_epoch() const { return commit_point().epoch; }
  // If the replicator's thread hangs, in the disk for example, these two soon
  // say that nobody is in reach.
  bool isolated() const;
  WriteTerms write_terms() const {
    WriteTerms terms = snapshot().write_terms();
    if (terms.replicas_needed > 0) DiscountIfHanging(terms);
    return terms;
  }
  // How far the group has replicated the log of this master's epoch. A record
  // written in that epoch is committed if its index is not above `index`. The
  // outcome of a record of another epoch is unknown.
  CommitPoint commit_point() const { return snapshot().commit_point(); }
  // The last commit point of the epoch that this node was last master of.
  EndedEpoch ended_epoch() const { return snapshot().ended_epoch(); }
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
  // The replica with this nonce() waits for what is in the log now. Returns whether
  // `attachment` has gone with it, in one message. Even then it is lost if the stream ends.
  // `acknowledge`: a caller waits for that replica's acknowledgement. `back_in`: when it is expected to
  // wait for the log again; zero: it is not.
  bool SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge,
                 absl::Duration back_in = {}) {
    return links_.SendLogTo(nonce, std::move(attachment), acknowledge, back_in);
  }
  // Identifies this start of the node. Never 0.
  uint64_t nonce() const { return nonce_; }
  // Notified when the epoch or the index of commit_point() has changed, or a
  // value that AskHeld or AskDurable asked for. If only the index has changed,
  // only the waiters whose records are now committed wake up.
  IndexSignal& commit_moved() const { return publisher_.waiters().moved(); }

  // --- For readers.
  // As of the last step. It answers most of AskRecord and AskCommit without a turn.
  FollowedLog followed() const { return snapshot().followed(); }
  // This node's data have every write that was acknowledged before this time;
  // {}: not known yet. It rises with each confirmed AskRead, and about once a
  // second by itself.
  MonoTime fresh_as_of() const { return snapshot().fresh_as_of(); }
  // Whether a node that began empty has got the data of its group. It is true
  // before anybody can conclude so: from a promotion, an acknowledgement of this
  // node, or a confirmed AskRead.
  bool has_caught_up() const { return snapshot().has_caught_up(); }
  // For a caller who finds a record here that was written since this node started.
  // Takes no lock, so an answer may call it.
  void NoteCaughtUp() { publisher_.snapshot().NoteCaughtUp(); }
  // The number of the last epoch for which a leader has asked this member's
  // promise since it started, or 0. That epoch was only just beginning then.
  uint64_t last_fence() const { return last_fence_; }
  // Odd while a full sync or a rewind switches to its data. If it is even, and
  // the same before and after a read of data and log_facts(), they match.
  uint64_t switches() const { return snapshot().switches(); }
  // The last record that this node has applied. During a switch it has no epoch, and its index is a
  // number that changes with the log and with each switch. Never blocks.
  LogEnd log_end() const;
  // Each answer to the questions below comes once, at the deadline at the
  // latest (to within a tick), in a turn or from Stop(). None comes after
  // GiveUpRead(), unless it is under way. Answers must not block or call back
  // in. kBusy, at once and on the caller's thread: too many questions wait
  // already.
  using ReadAnswered = std::function<void(const ReadAnswer&)>;
  // Answered when this node has every write that was acknowledged before the
  // call.
  Token AskRead(MonoTime deadline, ReadAnswered answer);
  // Answered when the log up to `index` is committed in `epoch`.
  Token AskCommit(const Epoch& epoch, uint64_t index, MonoTime deadline, ReadAnswered answer);
  // Answered when the log has this record.
  Token AskRecord(const Position& record, MonoTime deadline, ReadAnswered answer);
  // Answered when the switch that is under way has ended (switches()).
  Token AskSwitched(MonoTime deadline, ReadAnswered answer);
  void GiveUpRead(Token token) { requests_.GiveUpRead(token); }

  // --- For operators. Changes who the members are (configuration.h has the
  // steps). The answer comes once, at the deadline at the latest (to within
  // a tick), as for AskRead:
  //   kFailedPrecondition  this node is not the master
  //   kUnavailable         another change is under way; or, until the deadline,
  //                        the newcomer did not follow or had not caught up, or
  //                        too few members were in reach; nothing was changed
  //   kDeadlineExceeded    the change has begun; its outcome is unknown
  //   kCancelled           the node is being destroyed; the outcome is unknown
  //   others               as for Decide; nothing was changed
  void ChangeMembers(const ChangeRequest& request, MonoTime deadline,
                     std::function<void(const absl::Status&)> answer);
  // As Admin::Check. The answer comes once, as for AskRead, but has no deadline.
  void Check(std::function<void(const absl::StatusOr<CheckReport>&)> answer) {
    requests_.Submit<CheckAsked>({.check = std::move(answer)});
  }

  ReplicatorStatus status() const { return snapshot().status(); }
  // For readers of the engine's log. Never blocks.
  LogFacts log_facts() const { return snapshot().log_facts(); }
  // Forgets the dropped writes that the application knows of, so that they are
  // not reported again. REQUIRES: stopped.
  void ForgetReportedWrites() { driver_.dropped().Tidy(); }
  // The state for MarkClean (identity.h). REQUIRES: stopped.
  const MemberState& state() const { return driver_.core().state(); }

 private:
  const StatusSnapshot& snapshot() const { return publisher_.snapshot(); }
  bool TransactionHangs(const MemberView& view) const;

  // How long the replicator's thread may be silent. Any thread reads these.
  struct Patience {
    explicit Patience(const Options& options) { Set(options); }
    void Set(const Options& options);
    std::atomic<int64_t> healthy_ms;    // for view()
    std::atomic<int64_t> locks_ms;      // likewise, for a transaction
    std::atomic<int64_t> isolation_ms;  // for isolated()
    std::atomic<int64_t> replicas_ms;   // for write_terms()
  };

  void DiscountIfHanging(WriteTerms& terms) const;

  Patience patience_;
  std::atomic<uint64_t> last_fence_{0};
  engine::Engine& engine_;
  const Clock& clock_;
  const Logger logger_;
  const uint64_t nonce_;
  const std::function<void(std::string_view)> on_attachment_;
  mutable Mutex locks_mu_;
  mutable LockWatchdog locks_ ABSL_GUARDED_BY(locks_mu_);
  Inbox inbox_;
  PendingRequests requests_;
  FeedMarks marks_;
  LinkTable links_;
  StatusPublisher publisher_;
  CoreDriver driver_;
  CoreLoop loop_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_REPLICATOR_H_
