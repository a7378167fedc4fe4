#include "vigil/redis/session/output_buffer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"

namespace vigil::redis {
namespace {

// A buffer whose capacity exceeds this size is freed when it becomes empty.
constexpr size_t kOutputBytesKept = 128 << 10;

constexpr std::string_view kUnacknowledgedReply =
    "-TIMEOUT the write was applied, but has not reached its Ack; it may be lost";
constexpr std::string_view kUndoneReply =
    "-TRYAGAIN a failover has undone the pop; nothing was applied";

}  // namespace

void OutputBuffer::Hold(size_t begin, const Write& write) {
  holds_.push_back({begin, tail_.size(), write.receipt.epoch, write.if_missed});
  last_ = write;
}

void OutputBuffer::Release(const absl::Status& status) {
  const auto failed = [&](const HeldReply& reply) {
    if (reply.begin == reply.end || reply.if_missed == IfMissed::kSend) return false;
    // A forwarded pop may have ended without a receipt. Then the wait proves nothing.
    if (reply.if_missed == IfMissed::kSendUnlessUndone && last_.receipt.index == 0) return true;
    return !status.ok() || reply.epoch != last_.receipt.epoch;
  };
  if (std::any_of(holds_.begin(), holds_.end(), failed)) {
    std::string replaced;
    size_t copied = 0;
    for (const HeldReply& reply : holds_) {
      if (!failed(reply)) continue;
      replaced.append(tail_, copied, reply.begin - copied);
      const bool is_undone =
          reply.if_missed == IfMissed::kSendUnlessUndone && absl::IsAborted(status);
      replaced.append(is_undone ? kUndoneReply : kUnacknowledgedReply);
      if (!is_undone && reply.if_missed != IfMissed::kFail) {
        replaced += ". Its reply was: " +
                    absl::CHexEscape(tail_.substr(reply.begin, reply.end - reply.begin));
      }
      replaced.append("\r\n");
      copied = reply.end;
    }
    tail_ = std::move(replaced.append(tail_, copied));
  }
  holds_.clear();
}

std::string_view OutputBuffer::Sendable() {
  if (sent_ == sending_.size()) {
    sent_ = 0;
    sending_.clear();
    if (sending_.capacity() > kOutputBytesKept) sending_.shrink_to_fit();
    if (!held() && !tail_.empty()) sending_.swap(tail_);
  }
  return std::string_view(sending_).substr(sent_);
}

}  // namespace vigil::redis
