// ConnectionAttempts: chooses the stream for forwarded writes to one address, and decides when to
// dial another.
//
// A proxy accepts a connection even if it cannot reach the master, so an attempt may stall in its
// handshakes until long after an outage. No keep-alive can be sent during the handshakes. Therefore
// a new attempt begins every kDialTimeout. But the network or the master may merely be slow, so one
// overdue attempt continues beside the new ones. The first attempt that succeeds is used, as in
// Happy Eyeballs (RFC 8305).
//
// `Stream` has the methods has_begun(), ended() and Close().
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_FORWARD_CONNECTION_ATTEMPTS_H_
#define VIGIL_INTERNAL_FORWARD_CONNECTION_ATTEMPTS_H_

#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil {

template <typename Stream>
class ConnectionAttempts {
 public:
  // Leaves two of the five seconds within which writes must resume after an outage.
  static constexpr absl::Duration kDialTimeout = absl::Seconds(3);

  // Closes the attempts that are no longer needed. Returns true if the caller must dial, and pass
  // the new stream to Add().
  bool Advance(MonoTime now) {
    if (!current_) return true;
    if (overdue_ && overdue_->ended()) overdue_ = nullptr;
    if (overdue_ && overdue_->has_begun() && !current_->has_begun()) std::swap(current_, overdue_);
    if (overdue_ && current_->has_begun()) overdue_->Close();
    if (current_->ended()) return true;
    if (current_->has_begun() || now - dialled_at_ < kDialTimeout) return false;
    if (!overdue_) return true;
    current_->Close();
    return false;
  }

  // REQUIRES: Advance() has just returned true.
  void Add(std::shared_ptr<Stream> stream, MonoTime now) {
    if (current_ && !current_->ended()) overdue_ = std::move(current_);
    current_ = std::move(stream);
    dialled_at_ = now;
  }

  // Returns the stream to send on, or null before the first Add().
  const std::shared_ptr<Stream>& current() const { return current_; }

  void ForEach(absl::FunctionRef<void(Stream&)> visit) const {
    if (current_) visit(*current_);
    if (overdue_) visit(*overdue_);
  }

 private:
  std::shared_ptr<Stream> current_;
  MonoTime dialled_at_;
  std::shared_ptr<Stream> overdue_;  // Has carried no write.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_CONNECTION_ATTEMPTS_H_
