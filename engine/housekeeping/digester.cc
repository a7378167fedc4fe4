#include "engine/housekeeping/digester.h"

#include <algorithm>
#include <atomic>
#include <new>
#include <unordered_map>
#include <vector>

#include "engine/base/out_of_memory.h"

namespace vigil::engine {
namespace {

// After each time slice, the digester pauses for this multiple of the time that it worked.
constexpr int kUrgentPauseFactor = 1;
constexpr int kBackgroundPauseFactor = 199;

}  // namespace

class Digester::Sink final : public DigestSink {
 public:
  Sink(DigestRequest asked, uint64_t at, uint64_t in_gate)
      : request(std::move(asked)), gate(in_gate), record(at) {}

  uint64_t index() const override { return record; }

  void Add(const Cell& cell) noexcept override {
    const RecordView entry = RecordOf(cell);
    const uint64_t location = DigestLocationOf(entry);
    bytes.fetch_add(cell.bytes(), std::memory_order_relaxed);
    if (!request.Covers(location)) return;
    const uint64_t digest = DigestOf(entry);
    const MutexLock lock(mu_);
    if (overflowed_) return;
    try {
      Digest::Bucket& bucket = buckets_[location >> (64 - request.depth)];
      bucket.sum += digest;
      overflowed_ = buckets_.size() > Digest::kBucketsMax;
      if (IsHidden(entry.database)) return;
      ++bucket.keys;
      if (request.depth < DigestRequest::kKeyDepth) return;
      bucket.database = entry.database;
      bucket.key = entry.key.substr(0, Digest::kKeyBytesMax);
    } catch (const std::bad_alloc&) {
      overflowed_ = true;
    }
  }

  std::optional<Digest> Finish(const DatabaseNumbers& numbers) {
    const MutexLock lock(mu_);
    if (overflowed_) return std::nullopt;
    Digest digest;
    for (auto& [prefix, bucket] : buckets_) {
      bucket.prefix = prefix;
      if (request.depth == DigestRequest::kKeyDepth)
        bucket.database = numbers.Logical(static_cast<uint8_t>(bucket.database));
      digest.buckets.push_back(std::move(bucket));
    }
    std::ranges::sort(digest.buckets, {}, &Digest::Bucket::prefix);
    return digest;
  }

  const DigestRequest request;
  // On a master, the value of Log::gate() when the digest was requested. The request is dropped if
  // the node has stopped accepting writes since then. 0 on a replica.
  const uint64_t gate;
  std::atomic<uint64_t> record;    // The log index of the request's record.
  std::atomic<uint64_t> bytes{0};  // Bytes scanned but not yet reported as progress.

 private:
  Mutex mu_;
  std::unordered_map<uint64_t, Digest::Bucket> buckets_ ABSL_GUARDED_BY(mu_);
  bool overflowed_ ABSL_GUARDED_BY(mu_) = false;
};

void Digester::Ask(DigestRequest request) {
  auto sink = std::make_shared<Sink>(std::move(request), DigestSink::kNotAppended, log_.gate());
  const MutexLock lock(mu_);
  wanted_ = std::move(sink);
  wakeup_.Notify();
}

void Digester::OnNote(const RecordView& note) {
  const auto kind = static_cast<NoteKind>(note.key[0]);
  if (kind == NoteKind::kCheckResult) {
    const MutexLock lock(mu_);
    check_result_ = note.key.substr(1);
  }
  if (kind != NoteKind::kDigestRequest) return;
  DigestRequest request = DecodeDigestRequest(note.key.substr(1));
  if (request.algorithm != DigestAlgorithm::kSumOfHashes) return;
  auto sink = std::make_shared<Sink>(std::move(request), note.index, /*in_gate=*/0);
  BeginScans(sink);
  const MutexLock lock(mu_);
  wanted_ = std::move(sink);
  wakeup_.Notify();
}

void Digester::Reset() {
  {
    const MutexLock lock(mu_);
    wanted_ = nullptr;
    taken_.reset();
    check_result_.reset();
  }
  BeginScans(nullptr);
}

std::optional<TakenDigest> Digester::TakeDigest() {
  const MutexLock lock(mu_);
  return std::exchange(taken_, std::nullopt);
}

std::optional<std::string> Digester::TakeCheckResult() {
  const MutexLock lock(mu_);
  return std::exchange(check_result_, std::nullopt);
}

void Digester::BeginScans(const std::shared_ptr<Sink>& sink) {
  for (size_t i = 0; i < data_.shards(); ++i)
    data_.Write(i, [&](Shard& shard) { shard.BeginDigest(sink); });
}

// Starts a scan in every shard, and then appends the digest request to the log. The digest (a
// checksum of all keys) must reflect exactly the records before the request, although writes
// continue. A writer with an earlier record keeps its shards locked until it has applied the
// record, so the scans see its changes. A writer with a later record finds the scan already
// started. Before it changes a key that is not scanned yet, it adds the old value to the digest.
void Digester::AppendRequest(const std::shared_ptr<Sink>& sink) {
  BeginScans(sink);
  const std::string key =
      static_cast<char>(NoteKind::kDigestRequest) + EncodeDigestRequest(sink->request);
  if (log_.AppendAndStoreIndex({.type = RecordType::kBatch, .key = key}, sink->gate,
                               sink->record) != 0)
    log_.Announce();
}

// Switches to the newest request. Returns true if it has started a new request.
bool Digester::SwitchToNewestRequest() {
  {
    const MutexLock lock(mu_);
    if (running_ == wanted_) return false;
    running_ = wanted_;
  }
  shard_id_ = 0;
  paused_until_ = {};
  task_.reset();
  if (running_ == nullptr) return false;
  if (running_->gate != 0) AppendRequest(running_);
  if (!running_->request.urgent) return true;
  uint64_t bytes = 0;
  for (size_t i = 0; i < data_.shards(); ++i)
    bytes += data_.Read(i, [](const Shard& it) { return it.bytes().cells; });
  task_.emplace(tasks_, "check", 0, bytes);
  return true;
}

void Digester::RunOnce() {
  if (!SwitchToNewestRequest() && running_ != nullptr) ScanUntil(MonoTime::InfiniteFuture());
}

MonoTime Digester::Run(absl::Duration time_slice) {
  const SystemClock stopwatch;
  const MonoTime began = stopwatch.Mono();
  const absl::Status had_memory = CatchOutOfMemory([&] {
    SwitchToNewestRequest();
    if (running_ == nullptr || began < paused_until_) return absl::OkStatus();
    const int rest = running_->request.urgent ? kUrgentPauseFactor : kBackgroundPauseFactor;
    if (!ScanUntil(began + time_slice)) {
      const MonoTime now = stopwatch.Mono();
      paused_until_ = now + rest * (now - began);
    }
    return absl::OkStatus();
  });
  if (!had_memory.ok() && running_ != nullptr) Finish(/*complete=*/false);
  return running_ == nullptr ? MonoTime::InfiniteFuture() : paused_until_;
}

// Scans until `deadline`. Returns true if the digest has been completed or abandoned.
bool Digester::ScanUntil(MonoTime deadline) {
  using enum Shard::DigestProgress;
  bool ended = running_->index() == DigestSink::kNotAppended;
  while (!ended && shard_id_ < data_.shards()) {
    std::vector<CellPin> large;
    const auto progress = data_.WriteLowPriority(
        shard_id_, [&](Shard& shard) { return shard.DigestSome(*running_, large); });
    for (const CellPin& pin : large) running_->Add(*pin.get());
    if (task_) task_->Add(0, running_->bytes.exchange(0));
    ended = progress == kEnded;
    shard_id_ += progress == kDone;
    if (!ended && SystemClock().Mono() >= deadline) return false;
  }
  Finish(/*complete=*/!ended);
  return true;
}

void Digester::Finish(bool complete) {
  std::optional<Digest> digest;
  if (complete) digest = running_->Finish(DatabaseNumbers(data_.MapBytes()));
  for (size_t i = shard_id_; i < data_.shards(); ++i)
    data_.Write(i, [&](Shard& shard) { shard.EndDigest(*running_); });
  task_.reset();
  const MutexLock lock(mu_);
  if (wanted_ == running_) {
    taken_ = {running_->request, digest ? running_->index() : 0,
              std::move(digest).value_or(Digest{})};
    wanted_ = nullptr;
  }
  running_ = nullptr;
}

Digest::Bucket Digester::DigestNow() const {
  Digest::Bucket all;
  const auto add = [&](const Cell& cell) {
    if (cell.database() != kOwnDatabase) all.sum += DigestOf(RecordOf(cell));
    all.keys += !IsHidden(cell.database());
  };
  for (size_t i = 0; i < data_.shards(); ++i) {
    for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
      data_.ReadLowPriority(i, [&](const Shard& shard) { shard.VisitSome(at, add); });
    }
  }
  return all;
}

}  // namespace vigil::engine
