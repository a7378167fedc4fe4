// AckSender: sends what a replica tells its master: the Hello, and then
// acknowledgements. If the master reads slowly, only the latest acknowledgement
// is sent and older ones are left out, so the replicator never waits. The keys
// of a rewind are never left out; one piece of them is in flight at a time.
//
// What the link accepts at once is sent on the caller's thread, because waking
// another thread takes longer than the way to the master. The rest is sent by a
// thread that may block.
//
// A ReplicaAck that acknowledges nothing, as during a full sync, is only a
// keepalive. The thread repeats it by itself, because the disk may hold up the
// replicator's thread for longer than the master waits.
#ifndef VIGIL_REPLICATION_STREAM_ACK_SENDER_H_
#define VIGIL_REPLICATION_STREAM_ACK_SENDER_H_

#include <atomic>
#include <memory>
#include <optional>

#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/thread.h"
#include "replication/protocol/transport.h"

namespace vigil::replication {

class AckSender {
 public:
  // `clock` must outlive this object.
  AckSender(std::unique_ptr<Link> link, Hello hello, const Clock& clock,
            absl::Duration heartbeat);
  // Joins the thread.
  ~AckSender();

  void Send(const ReplicaAck& ack);
  void Send(RewindKeys keys);
  void Close();
  bool done() const { return done_; }

 private:
  void Run(const Hello& hello);

  const Clock& clock_;
  const absl::Duration heartbeat_;
  const std::unique_ptr<Link> link_;
  Mutex mu_;
  CondVar changed_;
  std::optional<ReplicaAck> latest_ ABSL_GUARDED_BY(mu_);
  std::optional<RewindKeys> keys_ ABSL_GUARDED_BY(mu_);
  // an acknowledgement of nothing, to be repeated
  std::optional<ReplicaAck> keepalive_ ABSL_GUARDED_BY(mu_);
  bool sending_ ABSL_GUARDED_BY(mu_) = true;  // the thread is; first the Hello
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  std::atomic<bool> done_{false};
  Thread thread_;  // last: it uses the rest
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_ACK_SENDER_H_
