// Replicator: the node's single entry point to replication. It is the shell that gives the pure
// ReplicationCore its threads and I/O, and it connects these parts:
//
//   callers ─▶ PendingRequests ─▶ Inbox ─▶ CoreLoop ─▶ CoreDriver
//   links ───────────────────────▶                         │
//      ▲                                                   ▼
//      └──── LinkTable ◀──── ExecuteActions, StatusPublisher ─▶ role, commit
//
// A "turn" is the time in which one thread runs the core (core_loop.h).
//
// Time: from `clock`. Thread-safety: all public methods may be called from any thread.
// Lifetime: `engine`, `transport` and `clock` must outlive the Replicator. Stop() ends all links
// and threads. Later calls of OnMessage and OnClosed are allowed and do nothing.
// Errors: when the engine's storage fails, the member steps down, makes no more promises, and
// clears MemberView::healthy. While a transaction hangs (LockWatchdog), the member is also
// unhealthy. It then still accepts a failover's new epoch (Fence), but replies as if it had
// refused, so that the failover does not promote it.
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
  // `on_role` is called after a change of the role, the epoch, the master, is_settled_master(), or
  // the set of nodes whose data differ. `on_log` is called when a change of log_facts() lets a
  // reader of the log continue. Both run during a turn, one at a time, and must not block or call
  // the Replicator.
  //
  // `dropped` configures the handling of writes that a failover has lost.
  //
  // `on_attachment` receives what the master has passed to SendLogTo(). It runs on a transport
  // thread outside a turn, and may call the Replicator.
  Replicator(const Options& options, MemberState state, engine::Engine& engine,
             Transport& transport, const Clock& clock, Logger logger, std::function<void()> on_role,
             std::function<void()> on_log = {}, DroppedOptions dropped = {},
             std::function<void(std::string_view)> on_attachment = {});
  ~Replicator() override;

  // Starts the replicator's thread. `on_tick`, if set, is called at each tick. `is_watched` returns
  // true if somebody needs to see each commit promptly without requesting it. While it returns
  // false, a master without replicas commits only on request and at each tick. Notify
  // engine.progress() when its result becomes true. Neither callback may block.
  void Start(
      std::function<void()> on_tick = nullptr,
      std::function<bool()> is_watched = [] { return true; }) {
    loop_.Start(std::move(on_tick), std::move(is_watched));
  }
  void Stop();  // idempotent
  // Applies new options asynchronously. Must not be called concurrently.
  // REQUIRES: only priority, policy, the two min_replicas_ options, heartbeat, link_timeout and
  // isolation_timeout have changed.
  void SetOptions(const Options& options);

  // --- MemberPort
  MemberView view() const override;
  void Fence(const FenceRequest& request, std::function<void(FenceReply)> answer) override;
  void Promote(const PromoteRequest& request, std::function<void(PromoteReply)> answer) override;
  void ReplicaOf(const ReplicaOfRequest& request,
                 std::function<void(ReplicaOfReply)> answer) override;
  void Drain(const DrainRequest& request) override { inbox_.Put(DrainAsked{request}); }
  // Leaves the group asynchronously and founds a new one. When that is done, view() shows a new
  // identity.
  void Detach() { inbox_.Put(DetachAsked{}); }
  // Sets the application's health for all later views. Returns true if the value changed.
  bool SetApplicationHealthy(bool healthy) {
    return publisher_.snapshot().SetApplicationHealthy(healthy);
  }

  // --- LinkAcceptor
  LinkId OnAccepted(std::shared_ptr<Link> link) override;
  void OnMessage(LinkId link, Message message) override;
  void OnClosed(LinkId link, std::string why) override;

  // --- For writers.
  // Returns the epoch in which this node is master, or {} if it is not master. Call this before a
  // write. A record appended afterwards either belongs to this epoch, or is never reported as
  // committed in it.
  Epoch master_epoch() const { return commit_point().epoch; }
  // If the replicator's thread hangs, for example on the disk, isolated() and write_terms() soon
  // report that no replica is reachable.
  bool isolated() const;
  WriteTerms write_terms() const {
    WriteTerms terms = snapshot().write_terms();
    if (terms.replicas_needed > 0) DiscountIfHanging(terms);
    return terms;
  }
  // How far the group has replicated the log of this master's epoch. A record written in that epoch
  // is committed if its index is not above `index`. The outcome of a record of another epoch is
  // unknown.
  CommitPoint commit_point() const { return snapshot().commit_point(); }
  // Returns the final commit point of the last epoch in which this node was master.
  EndedEpoch ended_epoch() const { return snapshot().ended_epoch(); }
  // A writer calls Want() and then Flush() before it waits on commit_moved(), or for the disk. Flush()
  // starts the sync and sends the log, for all earlier calls of Want(). So the writes of a batch can
  // share one sync and one message. Writes that want only a quorum go to the fastest replicas.
  void Want(const Awaited& awaited);
  void Flush();
  // Sends the current log to all replicas without the usual batching delay.
  void ReplicateNow() { links_.SendLogNow(); }
  // The records that are appended between these two calls share a message, unless a writer waits for
  // the replicas meanwhile, or the batch takes longer than kPaceMax.
  void BeginBatch() { links_.BeginBatch(); }
  void EndBatch() { links_.EndBatch(); }
  // See HeldFills::Add(). Call this before EndBatch().
  void HoldFills(uint64_t after, uint64_t last) { marks_.fills.Add(after, last, clock_.Mono()); }
  // True if this node streams its log to any other node.
  bool has_followers() const { return links_.feeds(); }
  // Sends the current log to the replica with this nonce(), which is waiting for it. Returns true
  // if `attachment` was sent in the same message. The attachment can still be lost if the stream
  // ends. `acknowledge` is true if a caller is waiting for that replica's acknowledgement.
  // `back_in` is the expected time until the replica waits for the log again, or zero if that is
  // not expected.
  bool SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge,
                 absl::Duration back_in = {}) {
    return links_.SendLogTo(nonce, std::move(attachment), acknowledge, back_in);
  }
  // Identifies this start of the node. Never 0.
  uint64_t nonce() const { return nonce_; }
  // Notified when the epoch or the index of commit_point() has changed, or a value that Want() has
  // named. If only the index has changed, only the waiters whose records are now committed wake up.
  IndexSignal& commit_moved() const { return publisher_.waiters().moved(); }

  // --- For readers.
  // Returns this replica's progress as of the core's last step. It makes most calls of AskRecord
  // and AskCommit unnecessary.
  FollowedLog followed() const { return snapshot().followed(); }
  // Returns a time such that this node has every write acknowledged before it, or {} if unknown.
  // The time advances with each successful AskRead, and automatically about once a second.
  MonoTime fresh_as_of() const { return snapshot().fresh_as_of(); }
  // Like fresh_as_of(), but InfiniteFuture() on the only member of a group, which misses no write.
  MonoTime confirmed_at() const { return snapshot().confirmed_at(); }
  // True once a node that started empty has received its group's data. It is set before the node's
  // promotion, its first acknowledgement or a successful AskRead becomes visible, so a caller that
  // has seen one of these never reads false.
  bool has_caught_up() const { return snapshot().has_caught_up(); }
  // Makes has_caught_up() true. Call this after finding a record on this node that was written
  // since the node started. Takes no lock, so an answer callback may call it.
  void NoteCaughtUp() { publisher_.snapshot().NoteCaughtUp(); }
  // Raises fresh_as_of(). Call this after finding a committed record on this node that was written
  // after `as_of`. Every write that a quorum had acknowledged by then precedes that record.
  void NoteConfirmed(MonoTime as_of) { publisher_.snapshot().RaiseFreshness(as_of); }
  // Returns the epoch number of the last Fence request since this node started, or 0. A failover
  // sends Fence before it promotes the epoch's master.
  uint64_t last_fence() const { return last_fence_; }
  // A sequence counter that is odd while a full sync or a rewind switches to the new data. If it is
  // even and unchanged across a read of the data and of log_facts(), the two are consistent.
  uint64_t switches() const { return snapshot().switches(); }
  // Returns IdOf() the last epoch of this node's history, or kNoEpochId during such a switch.
  uint64_t epoch_id() const { return snapshot().epoch_id(); }
  // Returns the Version::epoch_id for data that were read since epoch_id() returned `before`.
  uint64_t EpochIdSince(uint64_t before) const {
    return epoch_id() == before ? before : kNoEpochId;
  }
  // See History::Shares().
  bool Shares(uint64_t epoch_id, uint64_t index) const {
    return snapshot().Shares(epoch_id, index);
  }
  // Returns the position of the last record that this node has applied. While a full sync or a
  // rewind switches to the new data, the result has no epoch. Its index is then an opaque number
  // that changes with the log and with each switch. Never blocks.
  LogEnd log_end() const;
  // The callback of the requests below. It is called once, during a turn or from Stop(), at most
  // one tick after the deadline. After GiveUpRead() it is not called, unless the call is already in
  // progress. If too many requests are queued, it is called immediately on the caller's thread,
  // with kBusy. It must not block or call the Replicator.
  using ReadAnswered = std::function<void(const ReadAnswer&)>;
  // Answered when this node has every write that was acknowledged before the call.
  Token AskRead(MonoTime deadline, ReadAnswered answer);
  // Answered when the log up to `index` is committed in `epoch`.
  Token AskCommit(const Epoch& epoch, uint64_t index, MonoTime deadline, ReadAnswered answer);
  // Answered when the log has this record.
  Token AskRecord(const Position& record, MonoTime deadline, ReadAnswered answer);
  // Answered when the switch in progress has ended (see switches()).
  Token AskSwitched(MonoTime deadline, ReadAnswered answer);
  void GiveUpRead(Token token) { requests_.GiveUpRead(token); }

  // --- For operators.
  // Changes the membership (configuration.h shows the steps). `answer` is called once, at most one
  // tick after the deadline, under the same rules as ReadAnswered. Errors:
  //   kFailedPrecondition  this node is not the master
  //   kUnavailable         another change is in progress; or, until the deadline,
  //                        the joining node was not connected or had not caught up,
  //                        or too few members were reachable; nothing was changed
  //   kDeadlineExceeded    the change has begun; its outcome is unknown
  //   kCancelled           the node is being destroyed; the outcome is unknown
  //   others               as for Decide; nothing was changed
  void ChangeMembers(const ChangeRequest& request, MonoTime deadline,
                     std::function<void(const absl::Status&)> answer);
  // Runs a consistency check (see Admin::Check). `answer` is called under the same rules as
  // ReadAnswered, but there is no deadline.
  void Check(std::function<void(const absl::StatusOr<CheckReport>&)> answer) {
    requests_.Submit<CheckAsked>({.check = std::move(answer)});
  }

  ReplicatorStatus status() const { return snapshot().status(); }
  // Returns the history and the commit index for readers of the engine's log. Never blocks.
  LogFacts log_facts() const { return snapshot().log_facts(); }
  // Forgets the dropped writes that have been delivered to the application, so that they are not
  // reported again. REQUIRES: Stop() has returned.
  void ForgetReportedWrites() { driver_.dropped().Tidy(); }
  // Returns the state for MarkClean (identity.h). REQUIRES: Stop() has returned.
  const MemberState& state() const { return driver_.core().state(); }

 private:
  const StatusSnapshot& snapshot() const { return publisher_.snapshot(); }
  bool TransactionHangs(const MemberView& view) const;

  // The timeouts after which the replicator's thread, or a transaction, is considered hanging. Any
  // thread may read them.
  struct Patience {
    explicit Patience(const Options& options) { Set(options); }
    void Set(const Options& options);
    std::atomic<int64_t> healthy_ms;    // for view()
    std::atomic<int64_t> locks_ms;      // for TransactionHangs()
    std::atomic<int64_t> isolation_ms;  // for isolated()
    std::atomic<int64_t> replicas_ms;   // for write_terms()
  };

  void DiscountIfHanging(WriteTerms& terms) const;
  void SendToQuorum();

  Patience patience_;
  std::atomic<uint64_t> last_fence_{0};
  // What the next Flush() must do.
  struct {
    std::atomic<bool> sync{false};
    std::atomic<bool> send_to_all{false};
    std::atomic<bool> send_to_quorum{false};
  } due_;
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
