// How a member answers reads that ask for freshness (waiting_reads.h says what
// they wait for; README.md has a picture).
#include <cstdint>
#include <utility>

#include "replication/core/replication_core.h"

namespace vigil::replication {

std::pair<Epoch, LinkId> ReplicationCore::ReadingFrom() const {
  if (leader_) return {leader_->epoch(), kOwnReads};
  if (follower_.linked()) return {follower_.leader().epoch, follower_.link()};
  return {};
}

void ReplicationCore::On(const ReadAsked& event, MonoTime now) {
  const uint64_t read = reads_.Ask(event.token, now, event.deadline);
  reads_from_ = ReadingFrom();
  if (reads_from_.first) AskMaster(read, now);
}

void ReplicationCore::On(const CommitAsked& event, MonoTime) {
  reads_from_ = ReadingFrom();
  if (reads_from_.first == event.epoch)
    return reads_.AwaitCommit(event.token, event.index, event.deadline);
  actions_.push_back(AnswerRead{event.token, ReadOutcome::kChanged});
}

void ReplicationCore::On(const RecordAsked& event, MonoTime) {
  reads_from_ = ReadingFrom();
  reads_.AwaitRecord(event.token, event.epoch, event.index, event.deadline);
  AnswerForRecords();
}

void ReplicationCore::On(const ReadGivenUp& event, MonoTime) {
  reads_.GiveUp(event.token);
}

void ReplicationCore::AskMaster(uint64_t read, MonoTime now) {
  if (leader_) return BeginRound(kOwnReads, read);
  follower_.AskRead(read, log_, now, actions_);
}

void ReplicationCore::BeginRound(LinkId reader, uint64_t read) {
  const uint64_t round = leader_->reads().Ask(reader, read, log_.last);
  if (round != 0) actions_.push_back(AskRound{round});
}

// Asks the master for the reads of a replica that follows this one.
void ReplicationCore::PassReads(LinkId follower, MonoTime now) {
  if (!relay_.TakeReads(follower)) return;
  const uint64_t read = reads_.AskFor(follower, now);
  reads_from_ = ReadingFrom();
  AskMaster(read, now);
}

void ReplicationCore::AnswerReads(MonoTime now) {
  if (leader_) {
    for (const auto& [reader, read, index] : leader_->reads().TakeConfirmed()) {
      if (reader == kOwnReads) {
        reads_.Answered(read, index);
      } else {
        actions_.push_back(TellRead{reader, read, index});
      }
    }
  }
  const auto answer = [this, now](ReadOutcome outcome, auto over) {
    for (const WaitingReads::Waiter& waiter : reads_.Take(over)) {
      if (waiter.reader == kOwnReads) {
        actions_.push_back(
            AnswerRead{waiter.token, outcome, reads_from_.first, waiter.asked});
      } else if (outcome == ReadOutcome::kConfirmed) {
        relay_.Answered(waiter.reader, *waiter.index, actions_);
        PassReads(waiter.reader, now);
      }
    }
  };
  using Waiter = WaitingReads::Waiter;
  if (const auto from = ReadingFrom(); from != reads_from_) {
    // Nobody answers what was asked of another master, or on another stream:
    // ask again.
    reads_from_ = from;
    answer(ReadOutcome::kChanged, [](const Waiter& waiter) {
      return waiter.what == WaitingReads::For::kCommit;
    });
    const uint64_t again = reads_.AskAgain();
    if (again != 0 && from.first) AskMaster(again, now);
  }
  if (!leader_) {
    const auto [read, index] = follower_.read_answer();
    reads_.Answered(read, index);
  }
  if (!isolated_ && !reads_.MayEnd(now, log_.last, commit())) return;
  answer(ReadOutcome::kConfirmed, [this](const Waiter& waiter) {
    switch (waiter.what) {
      case WaitingReads::For::kMaster:
        return waiter.index && *waiter.index <= log_.last;
      case WaitingReads::For::kCommit:
        return *waiter.index <= commit();
      case WaitingReads::For::kRecord:
        break;
    }
    return false;
  });
  answer(ReadOutcome::kIsolated, [this](const Waiter& waiter) {
    return isolated_ && waiter.what != WaitingReads::For::kRecord;
  });
  const auto late = [now](const Waiter& waiter) {
    return waiter.deadline <= now;
  };
  if (!reads_from_.first) {
    answer(ReadOutcome::kNoMaster, [&](const Waiter& waiter) {
      return late(waiter) && waiter.what == WaitingReads::For::kMaster;
    });
  }
  answer(ReadOutcome::kLate, late);
}

// Answers reads that wait for a record. Call this only when the end of the log
// is known: in the step that replaces the log it is not. While the data are
// being loaded, the log has the record, but a read would find nothing.
void ReplicationCore::AnswerForRecords() {
  const auto wrote = [this](const WaitingReads::Waiter& waiter) {
    return waiter.what == WaitingReads::For::kRecord
               ? state_.history.EpochAt(*waiter.index).number
               : 0;
  };
  for (const auto& lost : reads_.Take([&](const WaitingReads::Waiter& waiter) {
         // The record in its place may be of an older epoch, too.
         return waiter.what == WaitingReads::For::kRecord &&
                wrote(waiter) != waiter.epoch &&
                state_.history.last_epoch().number > waiter.epoch &&
                LossesAreFinal();
       })) {
    actions_.push_back(AnswerRead{lost.token, ReadOutcome::kLost});
  }
  if (follower_.replacing() || log_.loading) return;
  for (const auto& here : reads_.Take([&](const WaitingReads::Waiter& waiter) {
         return waiter.what == WaitingReads::For::kRecord &&
                *waiter.index <= log_.last && wrote(waiter) == waiter.epoch;
       })) {
    actions_.push_back(AnswerRead{here.token, ReadOutcome::kConfirmed});
  }
}

}  // namespace vigil::replication
