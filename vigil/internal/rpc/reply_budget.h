// ReplyBudget: bounds the memory of the large replies that a node has not yet sent to its clients.
// All clients share one budget. The group's own traffic does not use it.
//
// Thread-safety: a ReplyBudget is thread-safe. A Reservation is thread-compatible, and may outlive
// its budget.
#ifndef VIGIL_INTERNAL_RPC_REPLY_BUDGET_H_
#define VIGIL_INTERNAL_RPC_REPLY_BUDGET_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

#include "absl/status/status.h"

namespace vigil::admin {

class ReplyBudget {
 public:
  // A reply of at most this size is never refused, because gRPC uses about that much memory for
  // each call anyway.
  static constexpr size_t kSmallReplyBytes = 16 << 10;

  // Returns the budget of a node with this memory limit, where 0 means no limit.
  static size_t LimitFor(size_t max_memory) {
    constexpr size_t kBytesMin = 16 << 20, kBytesMax = 128 << 20;
    return max_memory == 0 ? kBytesMax : std::clamp(max_memory / 4, kBytesMin, kBytesMax);
  }

  // The share of one reply. The destructor releases it.
  class Reservation {
   public:
    Reservation(const ReplyBudget& budget, size_t limit) : used_(budget.used_), limit_(limit) {}
    ~Reservation() { *used_ -= bytes_; }
    Reservation(const Reservation&) = delete;
    Reservation& operator=(const Reservation&) = delete;

    // Reserves room for a reply of `bytes`, unless this object has reserved room already. Any size
    // is granted while some room is left, so the last reply can exceed the limit. If no room is
    // left, returns kUnavailable, which makes the client try again.
    absl::Status Acquire(size_t bytes) {
      if (bytes <= kSmallReplyBytes || bytes_ != 0) return absl::OkStatus();
      if (used_->fetch_add(bytes) < limit_) {
        bytes_ = bytes;
        return absl::OkStatus();
      }
      *used_ -= bytes;
      return absl::UnavailableError("clients have yet to read too many large replies; try again");
    }

   private:
    const std::shared_ptr<std::atomic<size_t>> used_;
    const size_t limit_;
    size_t bytes_ = 0;
  };

 private:
  const std::shared_ptr<std::atomic<size_t>> used_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_REPLY_BUDGET_H_
