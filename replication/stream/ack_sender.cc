#include "replication/stream/ack_sender.h"

#include <utility>

namespace vigil::replication {

AckSender::AckSender(std::unique_ptr<Link> link, Hello hello,
                     absl::Duration keepalive_period)
    : keepalive_period_(keepalive_period),
      link_(std::move(link)),
      request_(std::move(hello)) {
  worker_
      .Wake();  // without a thread the stream times out, and is dialled again
}

void AckSender::Send(const ReplicaAck& ack) {
  MutexLock lock(mu_);
  // Never overtake a message that is waiting.
  if (ack.formed && !sending_ && !request_ && link_->HasRoom()) {
    ack_.reset();
    if (!link_->Send(ack)) Close();
    return;
  }
  ack_ = ack;
  worker_.Wake();
}

void AckSender::Send(RewindKeys keys) {
  MutexLock lock(mu_);
  request_ = std::move(keys);
  worker_.Wake();
}

MonoTime AckSender::Run() {
  std::optional<Message> request;
  std::optional<ReplicaAck> ack;
  {
    MutexLock lock(mu_);
    request.swap(request_);
    ack = ack_;
    if (ack && ack->formed) ack_.reset();
    sending_ = true;
  }
  if ((request && !link_->Send(*std::move(request))) ||
      (ack && !link_->Send(*ack))) {
    Close();
    return Worker::kIdle;
  }
  MutexLock lock(mu_);
  sending_ = false;
  return ack_ ? SystemClock().Mono() + keepalive_period_ : Worker::kIdle;
}

}  // namespace vigil::replication
