// GrpcWriter: the sending half of a stream on a GrpcLoop.
//
//   Put, Send ─▶ queue ─▶ gRPC, one message after the other
//
// A thread that finds no write under way begins one itself, because waking the
// thread that polls takes longer than writing does. When a write has ended, the
// thread that polls begins the next one.
//
// Thread-safety: thread-safe.
// Lifetime: the stream and the writer must live until Finish() has called back,
// and the writer until no thread is in Send().
#ifndef VIGIL_REPLICATION_NET_GRPC_WRITER_H_
#define VIGIL_REPLICATION_NET_GRPC_WRITER_H_

#include <grpcpp/grpcpp.h>
// How gRPC reads and writes protobuf's messages. Newer versions have moved it.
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

  // Messages wait until this is called.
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

  // Adds a message to the queue, and never waits. False: the stream is closed.
  bool Put(Out message, grpc::WriteOptions options = {}) {
    return Add(std::move(message), options, /*waits=*/false);
  }

  // The same, but waits until HasRoom(). The thread that polls does not wait,
  // because it has to make the room.
  bool Send(Out message, grpc::WriteOptions options = {}) {
    return Add(std::move(message), options, /*waits=*/!loop_.IsPolling());
  }

  bool HasRoom() {
    MutexLock lock(mu_);
    return !IsFull();
  }

  // Drops what waits, and refuses more. Idempotent.
  void Close() {
    MutexLock lock(mu_);
    closed_ = true;
    DropWaiting();
    changed_.NotifyAll();
  }

  // Refuses more, and calls `then` when all messages are on their way, perhaps
  // before this returns. REQUIRES: the caller is a thread of the loop.
  void Finish(std::function<void()> then) {
    {
      MutexLock lock(mu_);
      closed_ = true;
      changed_.NotifyAll();
    }
    AwaitRoom(1, std::move(then));
  }

  // Calls `then` when fewer than `unsent_max` messages are not on their way yet.
  // The rest is as for Finish(). One call at a time.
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

  // More than one may wait, because a write counts as under way until the thread
  // that polls has seen its end.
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

  // Returns true if the caller has to begin a write, once it has released the
  // lock: the thread that polls needs it when the write ends.
  // Until that write has ended, its message stays and this object lives.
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
    // Without either, another thread may have freed this object by now.
    if (begins) Write();
    if (then) then();
  }

  // The first message stands for the write that is under way, or about to begin.
  void DropWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    while (queue_.size() > (writing_ ? 1 : 0)) queue_.pop_back();
  }

  GrpcLoop& loop_;
  GrpcEvent written_{[this](bool ok) { OnWritten(ok); }};
  Mutex mu_;
  CondVar changed_;
  Rpc* rpc_ ABSL_GUARDED_BY(mu_) = nullptr;
  std::deque<Waiting> queue_ ABSL_GUARDED_BY(mu_);
  bool writing_ ABSL_GUARDED_BY(mu_) = false;  // the first of the queue
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  std::function<void()> then_ ABSL_GUARDED_BY(mu_);  // see AwaitRoom
  size_t then_below_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_WRITER_H_
