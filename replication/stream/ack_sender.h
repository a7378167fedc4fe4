// AckSender: sends what a replica tells its master: the Hello, and then
// acknowledgements. If the master reads slowly, only the latest acknowledgement
// is sent and older ones are left out, so the replicator never waits. The keys
// of a rewind and digests are never left out; the master asks for one at a time.
//
// An acknowledgement for which the link has room is sent on the caller's thread,
// because waking another thread takes longer than the way to the master. The
// rest is sent by a thread that may block, and exists only while it has work.
//
// A ReplicaAck that acknowledges nothing, as during a full sync, is only a
// keepalive. The thread repeats it by itself, because the disk may hold up the
// replicator's thread for longer than the master waits. So may a large record:
// see KeepAlive().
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
      : keepalive_period_(keepalive_period), link_(std::move(link)), requests_{std::move(hello)} {
    // Without a thread the stream times out, and is dialled again.
    worker_.Wake();
  }

  // Waits for the thread, and for a running call of the link's handler.
  ~AckSender() { Close(); }

  void Send(const ReplicaAck& ack) {
    MutexLock lock(mu_);
    last_ = ack;
    repeats_until_ = {};
    // Never overtake a message that is waiting.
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

  const absl::Duration keepalive_period_;
  const std::unique_ptr<Link> link_;
  Mutex mu_;
  std::vector<Message> requests_ ABSL_GUARDED_BY(mu_);  // all but acknowledgements
  std::optional<ReplicaAck> ack_ ABSL_GUARDED_BY(mu_);  // unsent, or a keepalive
  std::optional<ReplicaAck> last_ ABSL_GUARDED_BY(mu_);
  MonoTime repeats_until_ ABSL_GUARDED_BY(mu_);
  bool sending_ ABSL_GUARDED_BY(mu_) = false;  // the thread is
  // Last: it uses the rest.
  Worker worker_{"vigil-ack", [this] { return Run(); }};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_ACK_SENDER_H_
