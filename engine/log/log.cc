#include "engine/log/log.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"

namespace vigil::engine {

Log::Log(LogRing ring, size_t memory_bytes, bool memory_only, bool continue_in_memory,
         std::shared_ptr<LargeMemory> memory, bool shrinks, Shortage* shortage)
    : memory_bytes_(memory_bytes),
      memory_only_(memory_only),
      continue_in_memory_(continue_in_memory),
      shrinks_(shrinks),
      memory_(std::move(memory)),
      shortage_(shortage),
      out_of_memory_(WithReason(
          Reason::kOutOfMemory,
          absl::InternalError("the node has failed, because its process ran out of memory. Set "
                              "max_memory, or raise the limit of the process, and open it again"))),
      ring_(std::move(ring)),
      marks_(ring_.last_index()) {
  ring_.AllocateFrom(memory_);
}

absl::Status Log::Admit(MonoTime deadline, bool adds) {
  std::optional<WaitMeter::Wait> wait;
  for (;;) {
    const uint64_t seen = persisted_signal_.Seen();
    if (!gate_open_) return failed_ && health() == out_of_memory_ ? health() : GateClosedError();
    if (ending_) return absl::CancelledError("the node is being destroyed");
    if (!accepts()) return health();
    if (HasCapacity(adds)) return absl::OkStatus();
    if (continue_in_memory_ && shortage_ != nullptr && shortage_->blocked()) {
      if (const absl::Status lack = shortage(); !lack.ok()) Fail(lack);
      continue;
    }
    const MonoTime now = SystemClock().Mono();
    if (!wait.has_value() && now < deadline) wait.emplace(delays_);
    // Wake up regularly to check again, because no signal is notified when the storage runs out of
    // space or descriptors, or recovers.
    const MonoTime until =
        shortage_ == nullptr ? deadline : std::min(deadline, now + Shortage::kPollInterval);
    if (!persisted_signal_.WaitPast(seen, until) && until == deadline) {
      ++refused_;
      return WhyNoCapacity();
    }
  }
}

absl::Status Log::WhyNoCapacity() const {
  if (const absl::Status lack = shortage(); !lack.ok())
    return BackPressureError(absl::StrCat(lack.message(), "; nothing was applied"));
  if (quota_.exhausted()) {
    return BackPressureError(
        "the disk is behind: the log has reached its limit (log_disk_bytes), and a checkpoint has "
        "not ended yet; nothing was applied");
  }
  return BackPressureError(absl::StrCat("the disk is behind: ", unpersisted_bytes_.load(),
                                        " bytes of the log are not written yet"));
}

void Log::AwaitQuota(absl::Duration timeout) {
  if (!quota_.exhausted()) return;
  const MonoTime deadline = SystemClock().Mono() + timeout;
  for (uint64_t seen = persisted_signal_.Seen(); quota_.exhausted() && !failed_;
       seen = persisted_signal_.Seen()) {
    if (!persisted_signal_.WaitPast(seen, deadline)) return;
  }
}

void Log::GrantQuota(int64_t warning, int64_t end) {
  quota_.Grant(warning, end);
  persisted_signal_.Notify();
}

void Log::EndWaits() {
  ending_ = true;
  NotifyAll();
}

void Log::NotifyAll() {
  persisted_signal_.Notify();
  progress_signal_.Notify();
  durable_signal_.Notify();
  sync_waiters_.WakeAll();
}

uint64_t Log::AppendLocked(const RecordView& record, LogRing::Draft* draft) {
  const size_t bytes =
      draft == nullptr ? ring_.Append(record) : ring_.Append(record, std::move(*draft));
  const uint64_t index = ring_.last_index();
  marks_.SetLast(index);
  // Update the byte count after the index. A thread that reads the count first then never counts a
  // record above the index that it reads next.
  appended_bytes_.store(appended_bytes_ + bytes, std::memory_order_release);
  if (memory_only_) {
    marks_.SetAllDurable();
  } else {
    unpersisted_bytes_.store(unpersisted_bytes_ + bytes, std::memory_order_release);
    quota_.Take(bytes);
  }
  return index;
}

[[gnu::noinline]] LogRing::Draft Log::Draft(size_t bytes) {
  std::vector<LogRing::Keep> dropped;
  {
    FairLock lock(mu_);
    dropped = ring_.Trim(droppable_index(), kept_bytes_, bytes);
  }
  dropped.clear();
  return LogRing::Draft(bytes, memory_);
}

[[gnu::noinline]] uint64_t Log::AppendLarge(const RecordView& record, uint64_t gate) {
  LogRing::Draft draft = Draft(record.key.size() + record.value.size());
  CopyBytes(record.value, CopyBytes(record.key, draft.data()));
  return Append(record, gate, &draft);
}

[[gnu::flatten]] uint64_t Log::Append(const RecordView& record, uint64_t gate,
                                      LogRing::Draft* draft) {
  if (draft == nullptr && LogRing::IsLarge(record)) return AppendLarge(record, gate);
  std::optional<std::vector<LogRing::Keep>> dropped;  // freed after the lock is released
  FairLock lock(mu_);
  if (!gate_open_ || (gate != 0 && gate != gate_)) return 0;
  const uint64_t index = AppendLocked(record, draft);
  // Trim here as well as in the log writer, or the ring would grow while the disk is busy.
  if (ring_.bytes() > kept_bytes_) dropped = ring_.Trim(droppable_index(), kept_bytes_);
  return index;
}

uint64_t Log::AppendAndStoreIndex(const RecordView& record, uint64_t gate,
                                  std::atomic<uint64_t>& assigned_index) {
  FairLock lock(mu_);
  if (!gate_open_ || gate != gate_) return 0;
  return assigned_index = AppendLocked(record, nullptr);
}

void Log::WakeWriter() {
  if (Worker* const writer = writer_) writer->Wake();
}

void Log::Announce(bool manual_flush) {
  appended_.Notify();
  if (writer_armed_ && (!manual_flush || !HasCapacity())) {
    writer_armed_ = false;
    WakeWriter();
  }
  WakeFollower();
}

void Log::PersistNow() {
  persist_requested_.Notify();
  if (unpersisted_bytes_ > 0 && !failed_) WakeWriter();
}

void Log::WakeOnPersisted(uint64_t index) {
  uint64_t before = wake_up_to_;
  while (before < index && !wake_up_to_.compare_exchange_weak(before, index)) {
  }
  // Notify now if `index` is already persisted. Otherwise MarkPersisted() will do it. Without a
  // storage, each append advances the persisted index itself and MarkPersisted() is never called,
  // so always notify.
  if (memory_only_ || persisted_index() >= index) progress_signal_.Notify();
}

uint64_t Log::OpenGate(const std::vector<RecordView>& markers) {
  {
    FairLock lock(mu_);
    for (const RecordView& marker : markers) AppendLocked(marker, nullptr);
    gate_open_ = health_ != out_of_memory_;
    ++gate_;
  }
  Announce();
  return last_index();
}

uint64_t Log::CloseGate() {
  uint64_t last = 0;
  {
    FairLock lock(mu_);
    gate_open_ = false;
    last = last_index();
  }
  NotifyAll();  // wakes Admit(), and threads that wait for later records
  return last;
}

void Log::AppendPersisted(const std::vector<EncodedRecord>& records, bool durable) {
  std::vector<LogRing::Keep> dropped;
  {
    FairLock lock(mu_);
    assert(!gate_open_ && persisted_index() == last_index());
    size_t bytes = 0;
    for (const EncodedRecord& each : records) {
      assert(each.record.index == ring_.last_index() + 1);
      bytes += ring_.AppendEncoded(each.bytes);
    }
    const uint64_t index = ring_.last_index();
    marks_.SetLast(index);
    marks_.SetPersisted(index);
    if (durable || memory_only_) marks_.SetAllDurable();
    quota_.Take(bytes);
    dropped = ring_.Trim(index, kept_bytes_);
  }
  quota_.Announce();
  appended_.Notify();
  WakeFollower();
  if (durable || memory_only_) durable_signal_.Notify();
}

void Log::Replace(LogRing ring) {
  ring.AllocateFrom(memory_);
  {
    FairLock lock(mu_);
    assert(!gate_open_ && persisted_index() == last_index());
    ring.CopyTrimmedTo(ring_.trimmed());
    std::swap(ring_, ring);
    marks_.Reset(ring_.last_index());
    unpersisted_bytes_ = 0;
    wake_up_to_ = 0;
  }
  appended_.Notify();
  NotifyAll();
}

LogRing Log::RingUpTo(uint64_t last) const {
  FairLock lock(mu_);
  return ring_.UpTo(last);
}

LogSlice Log::Unpersisted(size_t bytes_max) const {
  LogRing::View view;
  {
    FairLock lock(mu_);
    if (persisted_index() == last_index() || failed_) return {};
    view = ring_.Read(persisted_index() + 1, bytes_max);
  }
  return view.Slice();
}

void Log::MarkPersisted(const LogSlice& slice) {
  std::vector<LogRing::Keep> dropped;
  {
    FairLock lock(mu_);
    assert(slice.first == persisted_index() + 1);
    assert(slice.records.size() <= unpersisted_bytes_);
    marks_.SetPersisted(slice.last);
    unpersisted_bytes_ -= slice.records.size();
    dropped = ring_.Trim(slice.last, kept_bytes_);
  }
  quota_.Announce();
  persisted_signal_.Notify();
  if (slice.first <= wake_up_to_) progress_signal_.Notify();
}

void Log::Shrink(uint64_t index) {
  if (!shrinks_) return;
  std::vector<LogRing::Keep> dropped;  // freed after the lock is released
  FairLock lock(mu_);
  dropped = ring_.Trim(std::min(index, droppable_index()), 0);
}

void Log::FitTo(size_t data_bytes) {
  // However small the data set is, allow this much log in memory. It holds about a tenth of a
  // second of writes for connected replicas and subscribers.
  constexpr size_t kKeptBytesMin = 16 << 20;
  if (!shrinks_) return;
  FairLock lock(mu_);
  kept_bytes_ = std::min(memory_bytes_, std::max(2 * data_bytes, kKeptBytesMin));
}

Log::Mark Log::persisted_mark() const {
  FairLock lock(mu_);
  return marks_.persisted_mark();
}

bool Log::SetDurable(const Mark& mark) {
  FairLock lock(mu_);
  return marks_.SetDurable(mark);
}

void Log::MarkDurable(const Mark& mark) {
  if (SetDurable(mark)) NotifyAll();
}

Log::Mark Log::BeginSync() {
  const Mark mark = persisted_mark();
  sync_waiters_.Begin(mark.index);
  return mark;
}

void Log::EndSync(const Mark& mark) {
  SetDurable(mark);
  sync_waiters_.End();
  persisted_signal_.Notify();
  durable_signal_.Notify();
  const MutexLock lock(on_sync_mu_);
  if (!on_sync_ || !on_sync_()) progress_signal_.Notify();
}

void Log::OnSync(std::function<bool()> listener) {
  const MutexLock lock(on_sync_mu_);
  on_sync_ = std::move(listener);
}

void Log::Fail(const absl::Status& cause) {
  {
    FairLock lock(mu_);
    // Set storage_failed_ first, so that a thread that sees failed_ also sees storage_failed_.
    storage_failed_ = true;
    if (failed_) return;
    health_ = absl::InternalError(absl::StrCat("the storage failed: ", cause.ToString()));
    failed_ = true;
  }
  AnnounceFailure();
}

void Log::FailForLackOfMemory() {
  {
    FairLock lock(mu_);
    health_ = out_of_memory_;
    continue_in_memory_ = gate_open_ = false;
    failed_ = true;
  }
  AnnounceFailure();
}

void Log::AnnounceFailure() {
  if (shortage_ != nullptr) shortage_->EndWaits();
  appended_.Notify();
  NotifyAll();
}

absl::Status Log::FailWith(const absl::Status& cause) {
  Fail(cause);
  return health();
}

absl::Status Log::AwaitPersisted(uint64_t index, const Limit& limit) {
  const std::stop_callback wake(limit.stop, [this] { persisted_signal_.Notify(); });
  for (;;) {
    const uint64_t seen = persisted_signal_.Seen();
    // Read the persisted index under the lock, through persisted_mark(). AppendPersisted() raises
    // the last index and then the persisted index under that lock, and does not notify
    // persisted_signal_. A thread that read between the two updates would never be woken.
    if (persisted_mark().index >= index) return absl::OkStatus();
    if (failed_) return health();
    if (absl::Status s = limit.Check(); !s.ok()) return s;
    PersistNow();
    persisted_signal_.WaitPast(seen, limit.deadline);
  }
}

uint64_t Log::first_index() const {
  FairLock lock(mu_);
  return ring_.first_index();
}

size_t Log::bytes() const {
  FairLock lock(mu_);
  return ring_.bytes();
}

absl::Status Log::health() const {
  FairLock lock(mu_);
  return health_;
}

absl::Status Log::shortage() const {
  return shortage_ == nullptr ? absl::OkStatus() : shortage_->status();
}

BackPressureStatus Log::back_pressure() const {
  BackPressureStatus status{.backlog_bytes = unpersisted_bytes_, .refused = {.log_full = refused_}};
  delays_.waits().AddTo(status);
  return status;
}

LogSlice Log::Read(uint64_t from, size_t bytes_max) const {
  LogRing::View view;
  {
    FairLock lock(mu_);
    if (from < ring_.first_index() || from > ring_.last_index()) return {};
    view = ring_.Read(from, bytes_max);
  }
  return view.Slice();
}

std::optional<LogSlice> Log::ReadRecent(uint64_t from, size_t bytes_max) const {
  LogRing::View view;
  {
    FairLock lock(mu_);
    if (from > ring_.last_index()) return LogSlice{};
    if (from < ring_.first_index()) return std::nullopt;
    view = ring_.Read(from, bytes_max);
  }
  if (view.bytes() > bytes_max) return std::nullopt;
  return view.Slice();
}

}  // namespace vigil::engine
