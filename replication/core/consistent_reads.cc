#include "replication/core/consistent_reads.h"

#include "replication/core/read_index.h"

namespace vigil::replication {

void ConsistentReads::Add(const ReadAsked& event, const Source& source,
                          MonoTime now) {
  source_ = source;
  const uint64_t read = waiting_.Ask(event.token, now, event.deadline);
  if (source_.epoch) request_(read, now);
}

void ConsistentReads::Add(const CommitAsked& event, const Source& source,
                          Actions& actions) {
  source_ = source;
  if (source_.epoch == event.epoch)
    return waiting_.AwaitCommit(event.token, event.index, event.deadline);
  actions.push_back(AnswerRead{event.token, ReadOutcome::kChanged});
}

void ConsistentReads::Add(const RecordAsked& event, const Source& source) {
  source_ = source;
  waiting_.AwaitRecord(event.token, event.epoch, event.index, event.deadline);
}

void ConsistentReads::AddChained(LinkId link, MonoTime now) {
  if (relay_.TakeReads(link)) request_(waiting_.AskFor(link, now), now);
}

void ConsistentReads::SetSource(const Source& source, MonoTime now,
                                Actions& actions) {
  if (std::exchange(source_, source) == source) return;
  Answer(ReadOutcome::kChanged, now, actions,
         [](const Waiter& waiter) { return waiter.what == For::kCommit; });
  const uint64_t read = waiting_.AskAgain();
  if (read != 0 && source_.epoch) request_(read, now);
}

void ConsistentReads::Advance(uint64_t last, uint64_t commit, bool isolated,
                              MonoTime now, Actions& actions) {
  if (!isolated && !waiting_.MayEnd(now, last, commit)) return;
  Answer(ReadOutcome::kConfirmed, now, actions, [&](const Waiter& waiter) {
    if (waiter.what == For::kCommit) return *waiter.index <= commit;
    return waiter.what == For::kReadIndex && waiter.index &&
           *waiter.index <= last;
  });
  Answer(ReadOutcome::kIsolated, now, actions, [&](const Waiter& waiter) {
    return isolated && waiter.what != For::kRecord;
  });
  if (!source_.epoch) {
    Answer(ReadOutcome::kNoMaster, now, actions, [&](const Waiter& waiter) {
      return waiter.deadline <= now && waiter.what == For::kReadIndex;
    });
  }
  Answer(ReadOutcome::kLate, now, actions,
         [&](const Waiter& waiter) { return waiter.deadline <= now; });
}

void ConsistentReads::Answer(ReadOutcome outcome, MonoTime now,
                             Actions& actions,
                             absl::FunctionRef<bool(const Waiter&)> which) {
  for (const Waiter& waiter : waiting_.Take(which)) {
    if (waiter.reader == kOwnReads) {
      actions.push_back(
          AnswerRead{waiter.token, outcome, source_.epoch, waiter.asked});
    } else if (outcome == ReadOutcome::kConfirmed) {
      relay_.OnReadIndex(waiter.reader, *waiter.index, actions);
      AddChained(waiter.reader, now);
    }
  }
}

void ConsistentReads::FailLostRecords(const History& history,
                                      Actions& actions) {
  const auto is_lost = [&](const Waiter& waiter) {
    // The record in its place may be of an older epoch, too.
    return waiter.what == For::kRecord &&
           history.EpochAt(*waiter.index).number != waiter.epoch &&
           history.last_epoch().number > waiter.epoch;
  };
  for (const Waiter& waiter : waiting_.Take(is_lost))
    actions.push_back(AnswerRead{waiter.token, ReadOutcome::kLost});
}

void ConsistentReads::ConfirmRecords(const History& history, uint64_t last,
                                     Actions& actions) {
  const auto is_present = [&](const Waiter& waiter) {
    return waiter.what == For::kRecord && *waiter.index <= last &&
           history.EpochAt(*waiter.index).number == waiter.epoch;
  };
  for (const Waiter& waiter : waiting_.Take(is_present))
    actions.push_back(AnswerRead{waiter.token, ReadOutcome::kConfirmed});
}

}  // namespace vigil::replication
