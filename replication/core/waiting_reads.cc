#include "replication/core/waiting_reads.h"

#include <algorithm>

namespace vigil::replication {

void WaitingReads::Add(const Waiter& waiter) {
  waiters_.push_back(waiter);
  UpdateBounds(waiter);
}

void WaitingReads::UpdateBounds(const Waiter& waiter) {
  earliest_deadline_ = std::min(earliest_deadline_, waiter.deadline);
  if (waiter.what == For::kReadIndex && waiter.index)
    least_last_ = std::min(least_last_, *waiter.index);
  if (waiter.what == For::kCommit)
    least_commit_ = std::min(least_commit_, *waiter.index);
  if (waiter.what == For::kRecord) ++records_;
}

uint64_t WaitingReads::Ask(Token token, MonoTime now, MonoTime deadline) {
  Add({.what = For::kReadIndex,
       .token = token,
       .deadline = deadline,
       .asked = now,
       .read = ++reads_});
  return reads_;
}

uint64_t WaitingReads::AskFor(LinkId reader, MonoTime now) {
  const uint64_t read = Ask(Token{0}, now, MonoTime::InfiniteFuture());
  waiters_.back().reader = reader;
  return read;
}

uint64_t WaitingReads::AskAgain() {
  const uint64_t read = reads_ + 1;
  answered_ = 0;
  for (Waiter& waiter : waiters_) {
    if (waiter.what != For::kReadIndex) continue;
    waiter.read = reads_ = read;
    waiter.index.reset();
  }
  return reads_ == read ? read : 0;
}

void WaitingReads::SetReadIndex(uint64_t read, uint64_t index) {
  if (read == answered_) return;  // each message repeats the last answer
  answered_ = read;
  for (Waiter& waiter : waiters_) {
    if (waiter.what != For::kReadIndex || waiter.read > read || waiter.index)
      continue;
    waiter.index = index;
    UpdateBounds(waiter);
  }
}

void WaitingReads::AwaitCommit(Token token, uint64_t index, MonoTime deadline) {
  Add({.what = For::kCommit,
       .token = token,
       .deadline = deadline,
       .index = index});
}

void WaitingReads::AwaitRecord(Token token, uint64_t epoch, uint64_t index,
                               MonoTime deadline) {
  Add({.what = For::kRecord,
       .token = token,
       .deadline = deadline,
       .index = index,
       .epoch = epoch});
}

void WaitingReads::Cancel(Token token) {
  std::erase_if(waiters_,
                [token](const Waiter& w) { return w.token == token; });
}

std::vector<WaitingReads::Waiter> WaitingReads::Take(
    absl::FunctionRef<bool(const Waiter&)> which) {
  std::vector<Waiter> taken;
  earliest_deadline_ = MonoTime::InfiniteFuture();
  least_last_ = least_commit_ = UINT64_MAX;
  records_ = 0;
  std::erase_if(waiters_, [&](const Waiter& waiter) {
    if (which(waiter)) {
      taken.push_back(waiter);
      return true;
    }
    UpdateBounds(waiter);
    return false;
  });
  return taken;
}

}  // namespace vigil::replication
