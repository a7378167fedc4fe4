// ForwardServer: serves forwarded writes on the master. It is the shell of
// ForwardedAttempt, which applies each of them once, however many copies arrive.
//
//   Serve ─▶ ForwardedAttempt, for each write ─┬─▶ one answer ─▶ with the log; else `respond`
//                                              └─▶ AckWaiter ─▶ later answers ─▶ `respond`
//
// The thread that brings a batch sends its answer, and the one that brings an acknowledgement
// sends the replies that it completes. The waiter's thread only keeps time, and waits for syncs.
// If a batch is held up, by a procedure, a locked key or the disk, it sends the replies that are ready.
//
// Thread-safety: thread-safe. Serve() does not wait for other members. If the sender completes
// the quorum, it hands the log to the operating system.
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

  // As AckWaiter::Moved.
  void Moved();
  // Answers the writes that wait, and serves no more. Idempotent.
  void Stop();

  // Only those of a master.
  ForwardingStatus counters() const { return {.received = received_, .duplicates = duplicates_}; }

 private:
  // If its Ack takes longer, the sender of a pop is told the element, and asks again. An answer
  // at the deadline could come too late, and the element would be lost.
  static constexpr absl::Duration kPopUntoldMax = absl::Milliseconds(250);

  // How long a reply waits for the rest of its batch.
  static constexpr absl::Duration kReplyHeldMax = absl::Milliseconds(100);

  using SharedRespond = std::shared_ptr<const Respond>;
  // What the writes of a batch have come to.
  struct Served {
    SharedRespond respond;
    ForwardAnswer answer;     // under mu_ while it is in unanswered_
    bool needs_log = false;   // the sender waits until its node has a record
    bool needs_disk = false;  // and until this node holds it
    bool waits = false;       // a reply waits for its Ack
    bool waits_for_quorum = false;
    bool from_client = false;
  };

  void ServeOne(const ForwardRequest& request, bool completes_quorum, Served& served);
  absl::Status AcquirePermit(bool for_client);
  void Await(ForwardedAttempt attempt, const Written& written, Served& served);
  void AddReply(ForwardReply reply, absl::Duration time_left, Served& served);
  MonoTime ReleaseHeldReplies();
  bool AnswerWithLog(const ForwardBatch& batch, Served& served);
  ForwardAnswer Repeat(const ForwardBatch& batch);
  void SendLateReplies();

  engine::Engine& engine_;
  replication::Replicator& replicator_;
  Writer& writer_;
  const Clock& clock_;
  std::atomic<uint64_t> received_{0};
  std::atomic<uint64_t> duplicates_{0};
  // How many more writes of clients may wait for their Ack. Clients get only half of the permits.
  std::atomic<int64_t> client_permits_;
  Mutex mu_;
  // The two tables are separate, so that clients cannot use up the room of the group's nodes.
  SessionTable node_sessions_ ABSL_GUARDED_BY(mu_);
  SessionTable client_sessions_ ABSL_GUARDED_BY(mu_);
  AttachedAnswers attached_ ABSL_GUARDED_BY(mu_);
  // The batches that have replies and are still being served, with the time to release these.
  std::map<Served*, MonoTime> unanswered_ ABSL_GUARDED_BY(mu_);
  // It stays when its batch is answered, so that most batches need not wake the thread.
  MonoTime release_at_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
  // By batch, the replies that have reached their Ack and are not sent yet.
  std::map<SharedRespond, ForwardAnswer> late_ ABSL_GUARDED_BY(mu_);
  AckWaiter acks_;  // last: it uses the rest
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_SERVER_H_
