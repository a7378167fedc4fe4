#include "vigil/internal/forward/forward_core.h"

#include <algorithm>
#include <cassert>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/command/requests.h"
#include "vigil/internal/write/write_errors.h"
#include "vigil/store.h"

namespace vigil {
namespace {

using Kind = ForwardReply::Kind;

// The pause before a retry is doubled at most this many times.
constexpr int kDoublingsMax = 10;

// A new master lacks its min_replicas_to_write until the replicas have connected. A write that is
// refused for that reason is retried this often, so that a handover only delays it.
constexpr int kRetriesForReplicas = 6;

// The pause before a write that came out of order is resent. It does not grow, because the write is
// held back during the back-off of its predecessor anyway.
constexpr absl::Duration kOutOfOrderPause = absl::Milliseconds(1);

// A call ID identifies one copy (transmission) of a write. Its low kCopyBits bits hold the number
// of the copy, and its high bits hold the number of the write.
constexpr int kCopyBits = 16;
constexpr uint64_t kCopyMask = (uint64_t{1} << kCopyBits) - 1;

uint64_t WriteOfCall(uint64_t call) { return call >> kCopyBits; }

// Converts a kUncommitted reply (applied, and successful once its record is committed) to a
// kUnknown reply (applied, but the Ack is not reached). That is the write's result as long as this
// node has not seen the record committed.
ForwardReply AsUnknown(ForwardReply reply) {
  reply.kind = Kind::kUnknown;
  reply.status = absl::DeadlineExceededError("the quorum did not acknowledge in time");
  reply.receipt.reached = Ack::kMemory;
  if (!reply.changed) reply.receipt = {};
  return reply;
}

// Returns true if the error is transient, so that a retry may succeed.
bool IsTransientRefusal(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsResourceExhausted(status) ||
         absl::IsInternal(status) || absl::IsCancelled(status);
}

// Returns the timeout for the master. It is a little less than `left`, so that the master's answer
// arrives before the caller's deadline.
absl::Duration TimeoutForMaster(absl::Duration left) {
  return left - std::min(left / 10, absl::Milliseconds(50));
}

// Returns why the last copy failed, as a suffix for an error message. Only the message of a
// kDeadlineExceeded is quoted. Other messages may say that nothing was applied, which is true only
// of the last copy.
std::string CauseIn(const absl::Status& last) {
  if (last.ok()) return "";
  if (absl::IsDeadlineExceeded(last)) return absl::StrCat(" (", last.message(), ")");
  const Reason reason = engine::ReasonIn(last);
  return absl::StrCat(" (the last attempt has ended with ", absl::StatusCodeToString(last.code()),
                      reason == Reason::kNone ? "" : ", ",
                      engine::kReasonNames[static_cast<int>(reason)], ")");
}

}  // namespace

ForwardRequest ForwardCore::Copy::Request(const SessionId& session, const ForwardRoute& route,
                                          std::shared_ptr<const Command> command) const {
  if (asks_about)
    command = CopyCommand(internal::WaitRequest(*asks_about, command->ack, time_left).command());
  return {call,      session,    slot, sequence, route.epoch, in_doubt, std::move(command),
          time_left, predecessor};
}

ForwardCore::ForwardCore(const ForwardCoreOptions& options, uint64_t seed)
    : options_(options), random_(seed), sequences_(options.slots) {
  // The lowest slot is taken first.
  for (uint32_t slot = options.slots; slot-- > 0;) free_slots_.push_back(slot);
}

absl::StatusOr<uint64_t> ForwardCore::Begin(MonoTime deadline, bool wait_if_full, size_t bytes,
                                            MonoTime now, const WriteTraits& traits,
                                            const WriteOrder& order) {
  const bool much = bytes_ != 0 && bytes_ + bytes > options_.bytes_max;
  if (much || writes_.size() >= options_.writes_max) {
    ++counters_.refused;
    return engine::BackPressureError(absl::StrCat(
        writes_.size(), " writes of ", bytes_, " bytes are being forwarded; nothing was applied"));
  }
  const uint64_t number = Add({.caller_deadline = deadline,
                               .wait_if_full = wait_if_full,
                               .bytes = bytes,
                               .thread = order.thread,
                               .traits = traits},
                              now);
  if (!order.may_be_overtaken) {
    Write& added = writes_.rbegin()->second;
    added.in_predecessors =
        predecessors_.emplace_hint(predecessors_.end(), std::pair(order.thread, number), &added);
  }
  return number;
}

uint64_t ForwardCore::BeginAwaitingFate(const Outcome& popped, const absl::Status& missed,
                                        MonoTime now) {
  const std::optional<Receipt> receipt = ReceiptOf(missed);
  assert(receipt);
  return Add({.caller_deadline = now,
              .in_doubt = true,
              .receipt = receipt,
              .traits = {.pops = true, .awaits_fate = true},
              .only_asks = true,
              .popped = ForwardReply{.kind = Kind::kUnknown,
                                     .receipt = receipt.value_or(Receipt{}),
                                     .outcome = std::string(popped.tuple.view()),
                                     .popped = true}},
             now);
}

uint64_t ForwardCore::Add(Write write, MonoTime now) {
  const uint64_t number = ++numbers_;
  bytes_ += write.bytes;
  write.deadline = write.final_deadline();
  write.in_deadlines = deadlines_.emplace_hint(deadlines_.end(), write.deadline, number);
  writes_.emplace_hint(writes_.end(), number, std::move(write));
  TakeSlots(now);
  return number;
}

std::optional<WriteId> ForwardCore::PredecessorFor(uint64_t thread) const {
  return IdOf(WriteBefore(predecessors_.lower_bound({thread, numbers_ + 1}), thread));
}

const ForwardCore::Write* ForwardCore::FindPredecessor(uint64_t number, const Write& write) const {
  if (write.in_predecessors) return WriteBefore(*write.in_predecessors, write.thread);
  return WriteBefore(predecessors_.lower_bound({write.thread, number}), write.thread);
}

const ForwardCore::Write* ForwardCore::WriteBefore(Predecessors::const_iterator place,
                                                   uint64_t thread) const {
  if (place == predecessors_.begin()) return nullptr;
  const auto& [key, write] = *std::prev(place);
  return key.first == thread ? write : nullptr;
}

void ForwardCore::StopPreceding(Write& write) {
  if (const auto place = std::exchange(write.in_predecessors, {})) predecessors_.erase(*place);
}

std::optional<WriteId> ForwardCore::IdOf(const Write* write) {
  if (write == nullptr) return std::nullopt;
  return WriteId{write->slot, write->sequence};
}

bool ForwardCore::IsHeldBack(uint64_t number, const Write& write) const {
  const Write* const predecessor = FindPredecessor(number, write);
  return predecessor != nullptr && predecessor->state == State::kIdle;
}

bool ForwardCore::Prefer(uint32_t slot) {
  if (std::erase(free_slots_, slot) == 0) return false;
  free_slots_.push_back(slot);
  return true;
}

void ForwardCore::OnRoute(const std::optional<ForwardRoute>& route, MonoTime now) {
  if (route == route_) return;
  route_ = route;
  // While no master is known, leave the writes in flight alone, because the old master may still
  // answer them.
  if (!route_) return;
  actions_.push_back(KeepOnly{route_->address});
  window_.OnNewMaster();
  for (auto& [number, write] : writes_) {
    if (write.state == State::kInFlight || write.state == State::kCommitting) {
      write.in_doubt = true;
      write.state = State::kIdle;
      idle_.insert(number);
    }
    if (write.state == State::kIdle) {
      write.retry_at = now;
      write.tries = 0;
      // Forget the old master's receipt. If the failover lost the write, the new master applies it
      // at another log position.
      write.receipt.reset();
      write.decided = false;
    }
  }
}

ForwardCore::Write* ForwardCore::Find(uint64_t call, State state) {
  const auto it = writes_.find(WriteOfCall(call));
  if (it == writes_.end()) return nullptr;
  return it->second.call == call && it->second.state == state ? &it->second : nullptr;
}

void ForwardCore::OnAnswer(ForwardAnswer answer, MonoTime now) {
  window_.OnAnswered(answer.batch, now);
  for (ForwardReply& reply : answer.replies) {
    const uint64_t call = reply.call;
    if (Write* const write = Find(call, State::kInFlight))
      TakeReply(WriteOfCall(call), *write, std::move(reply), now);
  }
}

void ForwardCore::OnBroken(uint64_t batch, const absl::Status& why, MonoTime now) {
  const uint64_t first = IsNotSent(why) ? batch : 0;
  window_.OnLost(first, batch);
  for (auto next = writes_.begin(); next != writes_.end();) {
    auto& [number, write] = *next++;
    if (write.state == State::kInFlight && write.batch >= first && write.batch <= batch)
      Lose(number, write, why, now);
  }
}

void ForwardCore::OnCommitted(uint64_t call, bool committed, MonoTime now) {
  Write* const write = Find(call, State::kCommitting);
  if (write == nullptr) return;
  if (committed) {
    write->popped.reset();
    write->done->kind = Kind::kDone;
    Done(WriteOfCall(call), *write, *std::exchange(write->done, {}), now);
  } else {
    // This node could not see the commit. Resend the write, so that the master waits for the quorum
    // itself.
    Retry(WriteOfCall(call), *write, now);
  }
}

void ForwardCore::Lose(uint64_t number, Write& write, const absl::Status& why, MonoTime now) {
  write.lost = true;
  write.not_sent = IsNotSent(why);
  if (write.not_sent) {
    write.last = absl::UnavailableError(absl::StrCat("the master could not be reached in time (",
                                                     why.message(), "); nothing was applied"));
  } else {
    write.in_doubt = true;
    write.last = why;
  }
  Retry(number, write, now);
}

void ForwardCore::TakeUnknown(Write& write, ForwardReply reply) {
  // The master has executed the write, but its Ack is not reached yet. Set `decided` if resending
  // the write to this master is certain to return the same result, because the master has logged
  // that result. It always does so for a successful pop, and for a write that was sent as
  // `in_doubt` (an earlier transmission may have been applied). By contrast, a first transmission
  // that found nothing to pop may have left no record, so resending it can still pop an element.
  write.decided = write.in_doubt || reply.popped;
  write.in_doubt = true;
  write.receipt.reset();
  // An index of 0 means that the write changed nothing.
  if (reply.receipt.index != 0) write.receipt = reply.receipt;
  write.last = std::move(reply.status);
  if (reply.popped) write.popped = std::move(reply);
}

void ForwardCore::TakeReply(uint64_t number, Write& write, ForwardReply reply, MonoTime now) {
  if (reply.duplicate) ++counters_.deduplicated;
  if (write.only_asks && reply.kind == Kind::kDone)
    return TakeFate(number, write, std::move(reply), now);
  if (reply.kind == Kind::kDone || reply.kind == Kind::kUnknown ||
      reply.kind == Kind::kUncommitted) {
    // Until a master has confirmed another result, a failover may bring the earlier pop back.
    if (reply.kind == Kind::kDone || !write.awaits_fate()) write.popped.reset();
    write.large_entry |= reply.popped && reply.outcome.size() > kOutcomeBytesMax;
  }
  switch (reply.kind) {
    case Kind::kDone:
      return Done(number, write, std::move(reply), now);
    case Kind::kUncommitted:
      TakeUnknown(write, AsUnknown(reply));
      write.state = State::kCommitting;
      SetDeadline(number, write, std::min(write.final_deadline(), now + options_.commit_wait_max));
      actions_.push_back(AwaitCommit{write.call, write.epoch, reply.record, write.deadline});
      write.done = std::move(reply);
      if (write.cancelled && !write.outlasts_cancel()) EndCancelled(number, write);
      return;
    case Kind::kUnknown:
      TakeUnknown(write, std::move(reply));
      SetDeadline(number, write, write.final_deadline());
      return Retry(number, write, now);
    case Kind::kNotMaster:
      write.last =
          absl::UnavailableError("no master accepted the write in time; nothing was applied");
      return Retry(number, write, now);
    case Kind::kOutOfOrder:
      write.last = std::move(reply.status);
      return RetryAt(number, write, now + kOutOfOrderPause);
    case Kind::kBackPressure:
      write.last = std::move(reply.status);
      if (write.in_doubt || write.wait_if_full) return Retry(number, write, now);
      return End(number, write.last);
    case Kind::kRefused:
      write.last = std::move(reply.status);
      if (engine::ReasonIn(write.last) == Reason::kNoReplicas && write.tries < kRetriesForReplicas)
        return Retry(number, write, now);
      if (!write.in_doubt) return End(number, write.last);
      if (IsTransientRefusal(write.last)) return Retry(number, write, now);
      return EndUnknown(number, write, write.last);
  }
}

void ForwardCore::TakeFate(uint64_t number, Write& write, ForwardReply reply, MonoTime now) {
  if (!reply.status.ok() && !absl::IsAborted(reply.status)) return Retry(number, write, now);
  ForwardReply popped = *std::exchange(write.popped, std::nullopt);
  if (reply.status.ok()) {
    reply.outcome = std::move(popped.outcome);
    reply.popped = true;
    return Done(number, write, std::move(reply), now);
  }
  write.receipt.reset();
  if (write.sent_in_two_epochs) return EndUnknown(number, write, reply.status);
  End(number, absl::UnavailableError("a failover has undone the pop; nothing was applied"));
}

void ForwardCore::OnCaughtUp(uint64_t number, bool has_record) {
  const auto it = writes_.find(number);
  if (it == writes_.end() || it->second.state != State::kCatchingUp) return;
  if (!has_record) return EndUnseen(number, it->second, absl::StatusCode::kDeadlineExceeded);
  End(number, *std::move(it->second.done));
}

void ForwardCore::OnTime(MonoTime now) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const uint64_t number = deadlines_.begin()->second;
    Write& write = writes_.at(number);
    if (write.state == State::kCatchingUp) {
      EndUnseen(number, write, absl::StatusCode::kDeadlineExceeded);
    } else if (now < write.final_deadline()) {
      // The deadline that has passed is only the shorter one for seeing the write committed
      // (commit_wait_max). Restore the caller's deadline, and resend the write if this node still
      // has not seen the commit.
      SetDeadline(number, write, write.final_deadline());
      if (write.state == State::kCommitting) Retry(number, write, now);
    } else {
      EndAtDeadline(number, write);
    }
  }
  if (!route_) return;
  while (const std::optional<uint64_t> batch = window_.TakeOverdue(now))
    actions_.push_back(Send{.batch = *batch, .route = *route_, .repeat = true});
  if (now < next_keep_alive()) return;
  sent_at_ = now;
  actions_.push_back(KeepAlive{route_->address});
}

MonoTime ForwardCore::next_keep_alive() const {
  // A write may wait for its reply after its batch was answered. Conversely, a batch may be
  // unanswered after its writes have timed out, and would then block the next write.
  const bool waits = !writes_.empty() || window_.size() > 0;
  if (!waits || !route_ || route_->here) return MonoTime::InfiniteFuture();
  return sent_at_ + options_.keep_alive_period;
}

void ForwardCore::Cancel(uint64_t number) {
  const auto it = writes_.find(number);
  if (it == writes_.end()) return;
  Write& write = it->second;
  write.cancelled = true;
  if (write.outlasts_cancel()) return;
  EndCancelled(number, write);
}

void ForwardCore::EndUnseen(uint64_t number, Write& write, absl::StatusCode code) {
  write.done->unseen = true;
  if (write.traits.may_go_unseen) return End(number, *std::move(write.done));
  ++counters_.unknown;
  const absl::Status why(code,
                         "the master has accepted the write, but the write has not reached this "
                         "node, whose reads may miss it: the outcome is unknown. Wait() with the "
                         "receipt tells whether the group has kept it");
  End(number, WithReceipt(why, write.done->receipt));
}

void ForwardCore::EndCancelled(uint64_t number, Write& write) {
  if (write.state == State::kCatchingUp)
    return EndUnseen(number, write, absl::StatusCode::kCancelled);
  absl::Status status = write.may_be_applied()
                            ? engine::WithUnknownOutcome(absl::CancelledError(
                                  "the wait for the write was cancelled: its outcome is unknown"))
                            : absl::CancelledError("the write was cancelled; nothing was applied");
  if (write.receipt) status = WithReceipt(std::move(status), *write.receipt);
  End(number, std::move(status));
}

void ForwardCore::OnNodeFailed() {
  for (auto next = writes_.begin(); next != writes_.end();) {
    auto& [number, write] = *next++;
    if (write.awaits_fate()) EndAtDeadline(number, write);
  }
}

void ForwardCore::CancelAll() {
  route_.reset();
  while (!writes_.empty()) EndCancelled(writes_.begin()->first, writes_.begin()->second);
}

std::vector<ForwardCore::Action> ForwardCore::TakeActions() { return std::exchange(actions_, {}); }

MonoTime ForwardCore::next_time() const {
  MonoTime next = deadlines_.empty() ? MonoTime::InfiniteFuture() : deadlines_.begin()->first;
  if (!route_) return next;
  next = std::min({next, window_.next_repeat(), next_keep_alive()});
  const MonoTime opens_at = window_.opens_at(idle_.size());
  for (const uint64_t number : idle_) {
    if (next <= opens_at) break;  // No write can be sent before the window opens.
    const Write& write = writes_.at(number);
    if (IsHeldBack(number, write)) continue;
    next = std::min(next, std::max(write.retry_at, opens_at));
    // Later writes cannot be due sooner, because Flush() holds them back until a write that was
    // lost on a broken connection has been resent.
    if (write.lost) break;
  }
  return next;
}

ForwardingStatus ForwardCore::counters() const {
  ForwardingStatus counters = counters_;
  for (const auto& [number, write] : writes_) {
    counters.in_flight += write.state == State::kInFlight || write.state == State::kCommitting;
    counters.waiting += write.state == State::kWaiting || write.state == State::kIdle;
  }
  return counters;
}

// Gives free slots to waiting writes, and sends the writes that are due. A write that was lost on a
// broken connection blocks all later writes. They would fail for the same reason.
void ForwardCore::Flush(MonoTime now) {
  assert(deadlines_.size() == writes_.size());
  TakeSlots(now);
  if (!route_ || now < window_.opens_at(idle_.size())) return;
  std::vector<Copy> copies;
  copies.reserve(std::min(idle_.size(), BatchWindow::kFullBatch));
  size_t bytes = 0;
  for (auto it = idle_.begin(); it != idle_.end();) {
    const uint64_t number = *it;
    Write& write = writes_.at(number);
    if (IsHeldBack(number, write)) {
      ++it;
    } else if (write.retry_at > now) {
      if (write.lost) break;
      ++it;
    } else if (IsTooLate(write, now) && !write.awaits_fate()) {
      EndAtDeadline(number, write);
      TakeSlots(now);
      it = idle_.upper_bound(number);  // The freed slot may have added a later write to idle_.
    } else {
      if (bytes + write.bytes > options_.batch_bytes_max && !copies.empty()) break;
      if (copies.size() == BatchWindow::kFullBatch) break;
      bytes += write.bytes;
      it = idle_.erase(it);
      copies.push_back(MakeCopy(number, write, now));
    }
  }
  if (copies.empty()) return;
  actions_.push_back(Send{.batch = window_.next_batch(),
                          .route = *route_,
                          .copies = std::move(copies),
                          .round_trip = window_.RoundTripIfBusy(now)});
  if (window_.size() == 0) sent_at_ = now;
  window_.OnSent(bytes, now, now + options_.repeat_after);
}

void ForwardCore::TakeSlots(MonoTime now) {
  if (free_slots_.empty() || first_waiting_ > numbers_) return;
  for (auto it = writes_.lower_bound(first_waiting_); it != writes_.end() && !free_slots_.empty();
       ++it) {
    auto& [number, write] = *it;
    first_waiting_ = number + 1;
    assert(write.state == State::kWaiting && !write.holds_slot);
    write.slot = free_slots_.back();
    write.holds_slot = true;
    free_slots_.pop_back();
    write.sequence = ++sequences_[write.slot];
    write.state = State::kIdle;
    write.retry_at = now;
    idle_.insert(idle_.end(), number);
  }
}

// Returns true if the write is too old to be resent. After kRetryFor, the entry by which a master
// detects duplicates may have expired, and the write could be applied twice.
bool ForwardCore::IsTooLate(const Write& write, MonoTime now) {
  return write.first_sent && now - *write.first_sent > kRetryFor;
}

// Returns a copy of the write for the next batch, and marks the write as in flight.
ForwardCore::Copy ForwardCore::MakeCopy(uint64_t number, Write& write, MonoTime now) {
  assert(route_ && write.state == State::kIdle && write.holds_slot);
  // Count this transmission in the statistics, unless the previous one was counted but never left
  // this node for lack of a connection.
  if (!std::exchange(write.not_sent, false))
    ++(write.first_sent ? counters_.retried : counters_.sent);
  write.only_asks |= IsTooLate(write, now);
  write.sent_in_two_epochs |= !write.only_asks && write.first_sent && write.epoch != route_->epoch;
  if (!write.first_sent) write.first_sent = now;
  write.state = State::kInFlight;
  write.lost = false;
  write.call = number << kCopyBits | ((write.call + 1) & kCopyMask);
  write.batch = window_.next_batch();
  write.epoch = route_->epoch;
  return {.write = number,
          .call = write.call,
          .slot = write.slot,
          .sequence = write.sequence,
          .in_doubt = write.in_doubt,
          .time_left = TimeoutForMaster(write.final_deadline() - now),
          .predecessor = IdOf(FindPredecessor(number, write)),
          .asks_about =
              write.only_asks ? std::optional<LogPosition>(write.popped->receipt) : std::nullopt};
}

void ForwardCore::Retry(uint64_t number, Write& write, MonoTime now) {
  const int doublings = std::min(write.tries++, kDoublingsMax);
  const absl::Duration pause = std::min(options_.retry_min * (1 << doublings), options_.retry_max);
  RetryAt(number, write, now + random_.Between(pause / 2, pause));
}

void ForwardCore::RetryAt(uint64_t number, Write& write, MonoTime at) {
  assert(write.state == State::kInFlight || write.state == State::kCommitting);
  write.retry_at = at;
  write.state = State::kIdle;
  idle_.insert(number);
  if (write.cancelled && !write.outlasts_cancel()) EndCancelled(number, write);
}

void ForwardCore::Done(uint64_t number, Write& write, ForwardReply reply, MonoTime now) {
  if (!reply.status.ok()) {
    return End(number, reply.receipt.index == 0
                           ? std::move(reply.status)
                           : WithReceipt(std::move(reply.status), reply.receipt));
  }
  // The slot is free: the write is answered, and will not be sent again.
  FreeSlot(write);
  StopPreceding(write);
  write.state = State::kCatchingUp;
  write.traits.may_go_unseen |= reply.popped;
  write.done = std::move(reply);
  const MonoTime limit =
      write.traits.may_go_unseen ? now + options_.catch_up_max : MonoTime::InfiniteFuture();
  SetDeadline(number, write, std::min(write.caller_deadline, limit));
  actions_.push_back(CatchUp{.write = number,
                             .receipt = write.done->receipt,
                             .deadline = write.deadline,
                             .first_sent = write.only_asks ? MonoTime{} : *write.first_sent,
                             .is_recent = write.done->receipt.index != 0 && !write.traits.is_wait});
}

void ForwardCore::EndAtDeadline(uint64_t number, const Write& write) {
  if (write.may_be_applied()) {
    return EndUnknown(number, write,
                      write.last.ok() ? absl::DeadlineExceededError("no answer came") : write.last);
  }
  if (!write.last.ok()) return End(number, write.last);
  if (!route_) {
    return End(number, absl::UnavailableError("no master was found in time; nothing was applied"));
  }
  if (write.holds_slot) {
    return End(number, absl::UnavailableError(
                           "the master could not be reached in time; nothing was applied"));
  }
  End(number, engine::BackPressureError(
                  "too many writes were being forwarded until the time-out; nothing was applied"));
}

void ForwardCore::EndUnknown(uint64_t number, const Write& write, absl::Status why) {
  ++counters_.unknown;
  absl::Status status = absl::DeadlineExceededError(absl::StrCat(
      "the write was forwarded to the master, which did not confirm it: the outcome is unknown",
      CauseIn(why)));
  if (write.receipt) status = WithReceipt(std::move(status), *write.receipt);
  End(number, std::move(status));
}

// `result` is passed by value, because it may come from the write that is erased here.
void ForwardCore::End(uint64_t number, absl::StatusOr<ForwardReply> result) {
  const auto it = writes_.find(number);
  assert(it != writes_.end());  // A write is finished only once.
  Write& write = it->second;
  const absl::Status& status = result.status();
  counters_.refused +=
      !status.ok() && !absl::IsDeadlineExceeded(status) && !absl::IsCancelled(status);
  FreeSlot(write);
  StopPreceding(write);
  idle_.erase(number);
  deadlines_.erase(write.in_deadlines);
  assert(write.bytes <= bytes_);
  bytes_ -= write.bytes;
  if (write.popped) {
    write.popped->status = status;
    result = *std::move(write.popped);
  }
  actions_.push_back(Finish{number, std::move(result), write.slot, write.large_entry});
  writes_.erase(it);
}

void ForwardCore::SetDeadline(uint64_t number, Write& write, MonoTime deadline) {
  if (std::exchange(write.deadline, deadline) == deadline) return;
  auto node = deadlines_.extract(write.in_deadlines);
  node.value() = {deadline, number};
  write.in_deadlines = deadlines_.insert(std::move(node)).position;
}

void ForwardCore::FreeSlot(Write& write) {
  if (std::exchange(write.holds_slot, false)) free_slots_.push_back(write.slot);
}

}  // namespace vigil
