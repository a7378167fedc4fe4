#include "engine/rocksdb/wal/synced_mark.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "engine/base/durable_file.h"
#include "engine/concurrency/clock.h"

namespace vigil::engine {
namespace {

// The layout of the file. The sequence number and the content each have a check word.
struct MarkWords {
  static MarkWords Of(const SyncedMark::Value& value) {
    const auto [serial, last_index] = value.content;
    return {value.sequence, ~value.sequence, serial, last_index, ~(serial ^ last_index)};
  }

  uint64_t sequence = 0;
  uint64_t sequence_check = 0;
  uint64_t serial = 0;
  uint64_t last_index = 0;
  uint64_t content_check = 0;
};

// These words may follow MarkWords.
struct WrittenWords {
  uint64_t sequence = 0;
  uint64_t sequence_check = 0;
};

std::string MarkPath(const std::string& dir) { return dir + "/" + SyncedMark::kFileName; }

}  // namespace

std::optional<SyncedMark::Value> SyncedMark::Read(const std::string& dir) {
  const Descriptor fd(open(MarkPath(dir).c_str(), O_RDONLY | O_CLOEXEC));
  MarkWords read;
  const ssize_t got = pread(fd.get(), &read, sizeof read, 0);
  Value value{read.sequence, {read.serial, read.last_index}};
  const MarkWords right = MarkWords::Of(value);
  if (got < 0 || read.sequence_check != right.sequence_check) return std::nullopt;
  if (read.content_check != right.content_check) value.content = {};
  return value;
}

uint64_t SyncedMark::ReadWritten(const std::string& dir) {
  const Descriptor fd(open(MarkPath(dir).c_str(), O_RDONLY | O_CLOEXEC));
  WrittenWords read;
  const bool is_whole = pread(fd.get(), &read, sizeof read, sizeof(MarkWords)) == sizeof read;
  return is_whole && read.sequence_check == ~read.sequence ? read.sequence : 0;
}

absl::Status SyncedMark::Create(const std::string& dir) {
  if (Read(dir).has_value()) return absl::OkStatus();
  const MarkWords zeros = MarkWords::Of({});
  return ReplaceFile(MarkPath(dir), {reinterpret_cast<const char*>(&zeros), sizeof zeros});
}

SyncedMark::SyncedMark(const std::string& dir)
    : fd_(open(MarkPath(dir).c_str(), O_WRONLY | O_CLOEXEC)), value_(Read(dir).value_or(Value{})) {}

uint64_t SyncedMark::sequence() const {
  MutexLock lock(mu_);
  return value_.sequence;
}

void SyncedMark::Advance(const Value& synced) {
  Value next;
  {
    MutexLock lock(mu_);
    next = {std::max(value_.sequence, synced.sequence), std::max(value_.content, synced.content)};
    if (next == value_) return;
    value_ = next;
  }
  // Two threads may write the file at the same time, so an older value could overwrite a newer
  // value. Therefore check after each write whether value_ has advanced, and if so write again.
  for (Value written; written != next;) {
    written = next;
    const MarkWords words = MarkWords::Of(written);
    [[maybe_unused]] const ssize_t ignored = pwrite(fd_.get(), &words, sizeof words, 0);
    MutexLock lock(mu_);
    next = value_;
  }
  SyncPeriodically();
}

void SyncedMark::SetWritten(uint64_t sequence) {
  const WrittenWords words{sequence, ~sequence};
  [[maybe_unused]] const ssize_t ignored =
      pwrite(fd_.get(), &words, sizeof words, sizeof(MarkWords));
}

void SyncedMark::SyncPeriodically() {
  constexpr int64_t kPeriodNs = 1'000'000'000;
  const int64_t now = SystemClock().Mono().ns;
  int64_t before = synced_ns_;
  if (before != 0 && now - before < kPeriodNs) return;
  if (synced_ns_.compare_exchange_strong(before, now)) fdatasync(fd_.get());
}

}  // namespace vigil::engine
