#include "replication/core/consistent_reads.h"

#include <algorithm>

#include "replication/core/read_index.h"

namespace vigil::replication {

void ConsistentReads::Add(const ReadAsked& event, const Source& source, MonoTime now) {
  source_ = source;
  const uint64_t read = AwaitReadIndex(kOwnReads, event.token, now, event.deadline);
  if (source_.epoch) request_(read, event.is_routine, now);
}

void ConsistentReads::Add(const CommitAsked& event, const Source& source, Actions& actions) {
  source_ = source;
  if (source_.epoch != event.epoch)
    return actions.push_back(AnswerRead{event.token, ReadOutcome::kChanged});
  Await({.what = For::kCommit,
         .token = event.token,
         .deadline = event.deadline,
         .index = event.index});
}

void ConsistentReads::Add(const RecordAsked& event, const Source& source) {
  source_ = source;
  Await({.what = For::kRecord,
         .token = event.token,
         .deadline = event.deadline,
         .index = event.index,
         .epoch = event.epoch});
}

// Requests a read index on behalf of a replica that follows this one. The request has no deadline,
// because that replica enforces its own.
void ConsistentReads::AddChained(LinkId link, MonoTime now) {
  if (relay_.TakeReads(link))
    request_(AwaitReadIndex(link, Token{0}, now, MonoTime::InfiniteFuture()), /*is_routine=*/false,
             now);
}

uint64_t ConsistentReads::AwaitReadIndex(LinkId reader, Token token, MonoTime now,
                                         MonoTime deadline) {
  Await({.what = For::kReadIndex,
         .token = token,
         .deadline = deadline,
         .asked = now,
         .read = ++reads_,
         .reader = reader});
  return reads_;
}

void ConsistentReads::Await(const Waiter& waiter) {
  waiters_.push_back(waiter);
  UpdateBounds(waiter);
}

void ConsistentReads::UpdateBounds(const Waiter& waiter) {
  earliest_deadline_ = std::min(earliest_deadline_, waiter.deadline);
  if (waiter.what == For::kReadIndex && waiter.index)
    least_last_ = std::min(least_last_, *waiter.index);
  if (waiter.what == For::kCommit) least_commit_ = std::min(least_commit_, *waiter.index);
  if (waiter.what == For::kRecord) ++records_;
}

void ConsistentReads::Cancel(Token token) {
  std::erase_if(waiters_, [token](const Waiter& w) { return w.token == token; });
}

std::vector<ConsistentReads::Waiter> ConsistentReads::Take(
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

void ConsistentReads::SetSource(const Source& source, MonoTime now, Actions& actions) {
  if (std::exchange(source_, source) == source) return;
  Answer(ReadOutcome::kChanged, now, actions,
         [](const Waiter& waiter) { return waiter.what == For::kCommit; });
  // Discard the read indexes received from the previous master or stream, and request a single new
  // one for all waiting reads.
  const uint64_t read = reads_ + 1;
  answered_ = 0;
  for (Waiter& waiter : waiters_) {
    if (waiter.what != For::kReadIndex) continue;
    waiter.read = reads_ = read;
    waiter.index.reset();
  }
  if (reads_ == read && source_.epoch) request_(read, /*is_routine=*/false, now);
}

void ConsistentReads::OnReadIndex(uint64_t read, uint64_t index) {
  // Ignore a duplicate. Each message from the master repeats its last answer.
  if (read == answered_) return;
  answered_ = read;
  for (Waiter& waiter : waiters_) {
    if (waiter.what != For::kReadIndex || waiter.read > read || waiter.index) continue;
    waiter.index = index;
    UpdateBounds(waiter);
  }
}

void ConsistentReads::Advance(uint64_t last, uint64_t commit, bool isolated, MonoTime now,
                              Actions& actions) {
  const bool may_end = now >= earliest_deadline_ || last >= least_last_ || commit >= least_commit_;
  if (!isolated && !may_end) return;
  Answer(ReadOutcome::kConfirmed, now, actions, [&](const Waiter& waiter) {
    if (waiter.what == For::kCommit) return *waiter.index <= commit;
    return waiter.what == For::kReadIndex && waiter.index && *waiter.index <= last;
  });
  Answer(ReadOutcome::kIsolated, now, actions,
         [&](const Waiter& waiter) { return isolated && waiter.what != For::kRecord; });
  if (!source_.epoch) {
    Answer(ReadOutcome::kNoMaster, now, actions, [&](const Waiter& waiter) {
      return waiter.deadline <= now && waiter.what == For::kReadIndex;
    });
  }
  Answer(ReadOutcome::kLate, now, actions,
         [&](const Waiter& waiter) { return waiter.deadline <= now; });
}

void ConsistentReads::Answer(ReadOutcome outcome, MonoTime now, Actions& actions,
                             absl::FunctionRef<bool(const Waiter&)> which) {
  for (const Waiter& waiter : Take(which)) {
    if (waiter.reader == kOwnReads) {
      actions.push_back(AnswerRead{waiter.token, outcome, source_.epoch, waiter.asked});
    } else if (outcome == ReadOutcome::kConfirmed) {
      relay_.OnReadIndex(waiter.reader, *waiter.index, actions);
      AddChained(waiter.reader, now);
    }
  }
}

void ConsistentReads::FailLostRecords(const History& history, Actions& actions) {
  const auto is_lost = [&](const Waiter& waiter) {
    // The awaited record is lost if the group is in a later epoch than the record's, and the log
    // has a record of another epoch at that index. That other epoch may even be an older one.
    return waiter.what == For::kRecord && history.EpochAt(*waiter.index) != waiter.epoch &&
           history.last_epoch() > waiter.epoch;
  };
  for (const Waiter& waiter : Take(is_lost))
    actions.push_back(AnswerRead{waiter.token, ReadOutcome::kLost});
}

void ConsistentReads::ConfirmRecords(const History& history, uint64_t last, Actions& actions) {
  const auto is_present = [&](const Waiter& waiter) {
    return waiter.what == For::kRecord && *waiter.index <= last &&
           history.EpochAt(*waiter.index) == waiter.epoch;
  };
  for (const Waiter& waiter : Take(is_present))
    actions.push_back(AnswerRead{waiter.token, ReadOutcome::kConfirmed});
}

}  // namespace vigil::replication
