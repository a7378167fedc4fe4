// UnauthenticatedCalls: bounds the number of open calls whose callers have not authenticated.
//
// A caller needs only about a dozen bytes to begin a call, and gRPC keeps about 11 KB for each.
// gRPC 1.51 applies its own limit on calls only to a peer that acknowledges the limit. So when too
// many calls are open, the oldest is cancelled. An honest login is not affected: its request
// arrives together with its headers, and is answered at once.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_REPLICATION_NET_GRPC_UNAUTHENTICATED_CALLS_H_
#define VIGIL_REPLICATION_NET_GRPC_UNAUTHENTICATED_CALLS_H_

#include <grpcpp/server_context.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "engine/concurrency/mutex.h"

namespace vigil::replication {

class UnauthenticatedCalls {
 public:
  // Allows one call for each unauthenticated connection. This many calls take about 3 MB.
  static constexpr size_t kOpenMax = 256;

  // Sets a function that is called, under a lock, each time that a call is cancelled.
  // REQUIRES: the server has not started.
  void set_on_overflow(std::function<void()> on_overflow) { on_overflow_ = std::move(on_overflow); }

  // Counts one call for as long as this object lives. Both arguments must outlive it.
  class Entry {
   public:
    Entry(UnauthenticatedCalls& calls, grpc::ServerContext& context)
        : calls_(calls), number_(calls.Add(context)) {}
    ~Entry() { calls_.Remove(number_); }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

   private:
    UnauthenticatedCalls& calls_;
    const uint64_t number_;
  };

 private:
  uint64_t Add(grpc::ServerContext& context) {
    MutexLock lock(mu_);
    if (open_.size() == kOpenMax) {
      // Cancel under the lock, which keeps the context alive. TryCancel only queues events.
      open_.extract(open_.begin()).mapped()->TryCancel();
      on_overflow_();
    }
    open_.emplace(++last_number_, &context);
    return last_number_;
  }
  void Remove(uint64_t number) {
    MutexLock lock(mu_);
    open_.erase(number);
  }

  std::function<void()> on_overflow_ = [] {};
  Mutex mu_;
  std::map<uint64_t, grpc::ServerContext*> open_ ABSL_GUARDED_BY(mu_);  // The oldest is first.
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_UNAUTHENTICATED_CALLS_H_
