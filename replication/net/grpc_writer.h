// GrpcWriter: the sending half of a stream on a GrpcLoop.
//
//   Put, Send ─▶ queue ─▶ gRPC, one message after the other
//
// If no write is in flight, the sending thread starts the write itself, because waking the polling
// thread takes longer than writing. When a write completes, the polling thread starts the next one.
//
// Thread-safety: thread-safe.
// Lifetime: the stream and the writer must live until Finish() has called back. The writer must
// also live until no thread is in Send().
#ifndef VIGIL_REPLICATION_NET_GRPC_WRITER_H_
#define VIGIL_REPLICATION_NET_GRPC_WRITER_H_

#include <grpcpp/grpcpp.h>
// This header lets gRPC serialize protobuf messages. Newer gRPC versions have moved it.
#if __has_include(<grpcpp/impl/proto_utils.h>)
#include <grpcpp/impl/proto_utils.h>
#else
#include <grpcpp/impl/codegen/proto_utils.h>
#endif

#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "replication/net/grpc_loop.h"

namespace vigil::replication {

template <typename Rpc, typename Out>
class GrpcWriter {
 public:
  explicit GrpcWriter(GrpcLoop& loop) : loop_(loop) {}

  // Starts writing to `rpc`. Until this is called, messages stay in the queue.
  void Open(Rpc& rpc) {
    bool begins = false;
    {
      MutexLock lock(mu_);
      rpc_ = &rpc;
      begins = TakeTurn();
      changed_.NotifyAll();
    }
    if (begins) Write();
  }

  // Queues a message without blocking. Returns false if the stream is closed.
  bool Put(Out message, grpc::WriteOptions options = {}) {
    return Add(std::move(message), options, /*waits=*/false);
  }

  // Like Put(), but lets messages that wait for their turn travel as one. If the last queued message is
  // not being written, `merge(last, message)` may append `message` to it, and return true.
  template <typename Merge>
  bool PutMerged(Out message, Merge merge) {
    {
      MutexLock lock(mu_);
      if (closed_) return false;
      if (queue_.size() > (writing_ ? 1 : 0) && merge(queue_.back().message, message)) return true;
    }
    return Put(std::move(message));
  }

  // Like Put(), but blocks until HasRoom(). The polling thread never blocks here, because it is the
  // thread that drains the queue.
  bool Send(Out message, grpc::WriteOptions options = {}) {
    return Add(std::move(message), options, /*waits=*/!loop_.IsPolling());
  }

  bool HasRoom() {
    MutexLock lock(mu_);
    return !IsFull();
  }

  // Drops the queued messages, and rejects further ones. Idempotent.
  void Close() {
    MutexLock lock(mu_);
    closed_ = true;
    DropWaiting();
    changed_.NotifyAll();
  }

  // Rejects further messages, and calls `then` when all queued messages have been written. `then`
  // may run before Finish() returns.
  // REQUIRES: the caller is a thread of the loop.
  void Finish(std::function<void()> then) {
    {
      MutexLock lock(mu_);
      closed_ = true;
      changed_.NotifyAll();
    }
    AwaitRoom(1, std::move(then));
  }

  // Calls `then` when fewer than `unsent_max` messages are queued, possibly before returning.
  // REQUIRES: the caller is a thread of the loop, and no earlier `then` is pending.
  void AwaitRoom(size_t unsent_max, std::function<void()> then) {
    {
      MutexLock lock(mu_);
      if (queue_.size() >= unsent_max) {
        then_ = std::move(then);
        then_below_ = unsent_max;
        return;
      }
    }
    then();
  }

 private:
  struct Waiting {
    Out message;
    grpc::WriteOptions options;
  };

  // Returns true if Send() would have to wait. The limit is more than one message, because a
  // message that was already written stays in the queue until the polling thread has seen its
  // completion.
  bool IsFull() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    constexpr size_t kQueuedMax = 4;
    return rpc_ == nullptr || queue_.size() >= kQueuedMax;
  }

  bool Add(Out&& message, grpc::WriteOptions options, bool waits) {
    bool begins = false;
    {
      MutexLock lock(mu_);
      while (waits && !closed_ && IsFull()) changed_.Wait(mu_);
      if (closed_) return false;
      queue_.push_back({std::move(message), options});
      begins = TakeTurn();
    }
    if (begins) Write();
    return true;
  }

  // Claims the next write if none is in flight. Returns true if the caller must now call Write().
  // The caller must release the lock before that, because the polling thread needs the lock when
  // the write completes. Until the completion, the message stays queued and this object stays
  // alive.
  bool TakeTurn() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (writing_ || queue_.empty() || rpc_ == nullptr) return false;
    writing_ = true;
    return true;
  }

  void Write() {
    Rpc* rpc = nullptr;
    const Waiting* first = nullptr;
    {
      MutexLock lock(mu_);
      rpc = rpc_;
      first = &queue_.front();
    }
    rpc->Write(first->message, first->options, &written_);
  }

  void OnWritten(bool ok) {
    std::function<void()> then;
    bool begins = false;
    {
      MutexLock lock(mu_);
      writing_ = false;
      queue_.pop_front();
      if (!ok) {
        closed_ = true;
        DropWaiting();
      }
      begins = TakeTurn();
      if (queue_.size() < then_below_) then.swap(then_);
      changed_.NotifyAll();
    }
    // Unless `begins` or `then` is set, another thread may already have freed this object.
    if (begins) Write();
    if (then) then();
  }

  // Drops all queued messages, except for one whose write is in flight or about to start.
  void DropWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    while (queue_.size() > (writing_ ? 1 : 0)) queue_.pop_back();
  }

  GrpcLoop& loop_;
  GrpcEvent written_{[this](bool ok) { OnWritten(ok); }};
  Mutex mu_;
  CondVar changed_;
  Rpc* rpc_ ABSL_GUARDED_BY(mu_) = nullptr;
  std::deque<Waiting> queue_ ABSL_GUARDED_BY(mu_);
  bool writing_ ABSL_GUARDED_BY(mu_) = false;  // True while queue_.front() is being written.
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  std::function<void()> then_ ABSL_GUARDED_BY(mu_);  // see AwaitRoom
  size_t then_below_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_WRITER_H_
