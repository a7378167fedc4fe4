// ForwardServer: serves forwarded writes on the master. It adds locking, waiting and I/O to
// ForwardedAttempt, which applies each write once, however often the write is resent.
//
// Serve() takes a batch of writes, and `respond`, a callback that sends an answer to the batch's
// sender. An *answer* holds the *replies* to one or more writes of the batch.
//
//   1. A ForwardedAttempt executes each write.
//   2. Serve() sends one answer with all replies that are ready. If the sender is a replica that
//      needs the batch's log records, the answer travels with those records on the replication
//      stream. Otherwise, or if the stream cannot take the answer, Serve() calls `respond`.
//   3. The remaining writes wait in an AckWaiter until they are as durable as their Ack requires.
//      Their replies follow in later answers, always through `respond`.
//
// The thread that receives a batch sends the batch's answer. The thread that receives an
// acknowledgement sends the replies that the acknowledgement completes. The AckWaiter's thread only
// handles deadlines and waits for syncs. If a procedure, a locked key or the disk delays a batch,
// the AckWaiter's thread sends the replies that are ready.
//
// Thread-safety: thread-safe. Serve() does not wait for other members. If the master and the sender
// together form a quorum, Serve() writes the log to the operating system.
// Lifetime: the arguments of the constructor must outlive it.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_SERVER_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_SERVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/internal/forward/attached_answers.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/forward/forwarded_attempt.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/ack_waiter.h"
#include "vigil/internal/write/writer.h"
#include "vigil/status.h"

namespace vigil {

class ForwardServer final : public ForwardHandler {
 public:
  // At most `permits` writes wait for their Ack.
  ForwardServer(engine::Engine& engine, replication::Replicator& replicator, Writer& writer,
                const Clock& clock, size_t permits);

  ~ForwardServer() override { Stop(); }

  void Serve(const ForwardBatch& batch, Respond respond) override;

  // Sends the replies of the writes whose wait for an Ack has ended. Call this when the commit
  // index or the epoch has changed.
  void Moved();
  // See AckWaiter::OnMissedQuorum().
  void OnMissedQuorum(std::function<void()> listener) { acks_.OnMissedQuorum(std::move(listener)); }
  // Answers the waiting writes, and refuses all later batches. Idempotent.
  void Stop();

  // Returns the master's counters, `received` and `duplicates`. The other fields are zero.
  ForwardingStatus counters() const { return {.received = received_, .duplicates = duplicates_}; }

 private:
  // If the Ack of a pop takes longer than this, the master sends the popped element without waiting
  // further, and the sender asks again for the Ack. If the master waited until the pop's deadline,
  // its answer could arrive after the sender has given up, and the element would be lost.
  static constexpr absl::Duration kPopReplyDelayMax = absl::Milliseconds(250);

  // The longest time that a finished reply waits for the rest of its batch.
  static constexpr absl::Duration kReplyHeldMax = absl::Milliseconds(100);

  using SharedRespond = std::shared_ptr<const Respond>;
  // The results collected while one batch is served.
  struct Served {
    SharedRespond respond;
    const void* connection;              // The key of this batch's replies in late_.
    AckWaiter::Permit permit = nullptr;  // Passes from write to write, until one must wait.
    ForwardAnswer answer;                // Guarded by mu_ while this object is in unanswered_.
    bool needs_log = false;   // True if the sender waits for a record of this batch to reach it.
    bool needs_disk = false;  // True if the sender also needs the master to persist the record.
    bool waits = false;       // True if a reply waits for its Ack.
    bool from_client = false;
  };
  struct LateAnswer {
    SharedRespond respond;
    ForwardAnswer answer = {};
  };

  void ServeOne(const ForwardRequest& request, bool completes_quorum, Served& served);
  absl::Status AcquirePermit(Served& served);
  void Await(ForwardedAttempt attempt, const Written& written, Served& served);
  void AddReply(ForwardReply reply, absl::Duration time_left, Served& served);
  MonoTime ReleaseHeldReplies();
  bool AnswerWithLog(const ForwardBatch& batch, Served& served);
  ForwardAnswer Repeat(const ForwardBatch& batch);
  void AddLateReply(const void* connection, const SharedRespond& respond, ForwardReply reply)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SendLateReplies();

  engine::Engine& engine_;
  replication::Replicator& replicator_;
  Writer& writer_;
  const Clock& clock_;
  std::atomic<uint64_t> received_{0};
  std::atomic<uint64_t> duplicates_{0};
  // How many more writes from clients may wait for their Ack. Together, clients may use only half
  // of the constructor's `permits`.
  std::atomic<int64_t> client_permits_;
  Mutex mu_;
  // The sessions of nodes and of clients are kept in separate tables of limited size, so that
  // clients cannot crowd out the group's nodes.
  SessionTable node_sessions_ ABSL_GUARDED_BY(mu_);
  SessionTable client_sessions_ ABSL_GUARDED_BY(mu_);
  AttachedAnswers attached_ ABSL_GUARDED_BY(mu_);
  // The batches that are still being served and have finished replies. The value is the time at
  // which those replies are sent without waiting for the rest.
  std::map<Served*, MonoTime> unanswered_ ABSL_GUARDED_BY(mu_);
  // The time at which the thread of acks_ next checks unanswered_. It is not reset when a batch is
  // answered, so that most batches need not wake the thread.
  MonoTime release_at_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
  // The replies that have reached their Ack but are not sent yet, grouped by connection. So
  // the writes of one commit share a message, even if they came in several batches.
  std::map<const void*, LateAnswer> late_ ABSL_GUARDED_BY(mu_);
  AckWaiter acks_;  // Declared last, because its thread uses the other members.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_SERVER_H_
