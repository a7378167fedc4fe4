#include "engine/rocksdb/wal/synced_mark.h"

#include <fcntl.h>
#include <unistd.h>

#include "engine/base/durable_file.h"
#include "engine/concurrency/clock.h"

namespace vigil::engine {

std::optional<uint64_t> SyncedMark::Read(const std::string& dir) {
  const Descriptor fd(open(PathIn(dir).c_str(), O_RDONLY | O_CLOEXEC));
  if (fd.get() < 0) return std::nullopt;
  Content content;
  const ssize_t got = pread(fd.get(), &content, sizeof(content), 0);
  if (got != static_cast<ssize_t>(sizeof(content)) ||
      content.inverted != ~content.number) {
    return std::nullopt;
  }
  return content.number;
}

absl::Status SyncedMark::Create(const std::string& dir) {
  if (Read(dir).has_value()) return absl::OkStatus();
  const Content content{0, ~uint64_t{0}};
  return ReplaceFile(
      PathIn(dir), {reinterpret_cast<const char*>(&content), sizeof(content)});
}

SyncedMark::SyncedMark(const std::string& dir)
    : fd_(open(PathIn(dir).c_str(), O_WRONLY | O_CLOEXEC)),
      number_(Read(dir).value_or(0)) {}

void SyncedMark::Advance(uint64_t number) {
  uint64_t before = number_;
  do {
    if (number <= before) return;
  } while (!number_.compare_exchange_weak(before, number));
  // Two threads that write in the wrong order leave the smaller number,
  // which does no harm.
  const Content content{number, ~number};
  [[maybe_unused]] const ssize_t ignored =
      pwrite(fd_.get(), &content, sizeof(content), 0);
  SyncNowAndThen();
}

std::string SyncedMark::PathIn(const std::string& dir) {
  return dir + "/" + kFileName;
}

void SyncedMark::SyncNowAndThen() {
  constexpr int64_t kPeriodNs = 1'000'000'000;
  const int64_t now = SystemClock().Mono().ns;
  int64_t before = synced_ns_;
  if (before != 0 && now - before < kPeriodNs) return;
  if (synced_ns_.compare_exchange_strong(before, now)) fdatasync(fd_.get());
}

}  // namespace vigil::engine
