// AckSender: sends a replica's messages to its master: first the Hello, and then mostly
// acknowledgements. If the master reads slowly, a new acknowledgement replaces an unsent one, so
// the replicator never blocks. RewindKeys and DigestReport messages are never dropped. They cannot
// pile up, because only one is outstanding at a time.
//
// If the link has room, an acknowledgement is sent on the caller's thread, because waking another
// thread takes longer than reaching the master. All other messages are sent by a worker thread,
// which may block and exists only while it has work.
//
// A ReplicaAck that acknowledges nothing, as during a full sync, is only a keepalive. The worker
// repeats it automatically, because the disk may block the replicator's thread for longer than the
// master's timeout. Applying a large record can take that long too (see KeepAlive()).
#ifndef VIGIL_REPLICATION_STREAM_ACK_SENDER_H_
#define VIGIL_REPLICATION_STREAM_ACK_SENDER_H_

#include <memory>
#include <new>
#include <optional>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "replication/protocol/transport.h"

namespace vigil::replication {

class AckSender {
 public:
  AckSender(std::unique_ptr<Link> link, Hello hello, absl::Duration keepalive_period)
      : link_(std::move(link)), keepalive_period_(keepalive_period), requests_{std::move(hello)} {
    // If the thread cannot be started, the stream times out and the replica dials again.
    worker_.Wake();
  }

  // Waits for the thread, and for a running call of the link's handler.
  ~AckSender() { Close(); }

  void Send(const ReplicaAck& ack) {
    MutexLock lock(mu_);
    last_ = ack;
    repeats_until_ = {};
    // Send on this thread only if that neither blocks nor overtakes a queued message. Keepalives
    // always go through the worker, which repeats them.
    if (ack.formed && !sending_ && requests_.empty() && link_->HasRoom()) {
      ack_.reset();
      if (!link_->Send(ack)) Close();
      return;
    }
    ack_ = ack;
    worker_.Wake();
  }

  void Queue(Message message) {
    MutexLock lock(mu_);
    requests_.push_back(std::move(message));
    worker_.Wake();
  }

  // Repeats the last acknowledgement until there is a new one, but no longer than `patience`.
  void KeepAlive(absl::Duration patience) {
    MutexLock lock(mu_);
    repeats_until_ = SystemClock().Mono() + patience;
    worker_.Wake();
  }

  void set_keepalive_period(absl::Duration period) {
    MutexLock lock(mu_);
    keepalive_period_ = period;
  }

  void Close() { link_->Close(); }

 private:
  MonoTime Run() try {
    std::vector<Message> requests;
    std::optional<ReplicaAck> ack;
    {
      MutexLock lock(mu_);
      requests.swap(requests_);
      ack = SystemClock().Mono() < repeats_until_ ? last_ : ack_;
      if (ack && ack->formed) ack_.reset();
      sending_ = true;
    }
    if (ack) requests.push_back(*ack);
    for (Message& message : requests) {
      if (link_->Send(std::move(message))) continue;
      Close();
      return Worker::kIdle;
    }
    MutexLock lock(mu_);
    sending_ = false;
    const MonoTime now = SystemClock().Mono();
    return ack_ || now < repeats_until_ ? now + keepalive_period_ : Worker::kIdle;
  } catch (const std::bad_alloc&) {
    Close();
    return Worker::kIdle;
  }

  const std::unique_ptr<Link> link_;
  Mutex mu_;
  absl::Duration keepalive_period_ ABSL_GUARDED_BY(mu_);
  // Unsent messages other than acknowledgements.
  std::vector<Message> requests_ ABSL_GUARDED_BY(mu_);
  // An unsent acknowledgement, or a keepalive to repeat.
  std::optional<ReplicaAck> ack_ ABSL_GUARDED_BY(mu_);
  std::optional<ReplicaAck> last_ ABSL_GUARDED_BY(mu_);
  MonoTime repeats_until_ ABSL_GUARDED_BY(mu_);
  bool sending_ ABSL_GUARDED_BY(mu_) = false;  // True while the worker is sending.
  // Declared last, because the worker uses the other members.
  Worker worker_{"vigil-ack", [this] { return Run(); }};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_ACK_SENDER_H_
