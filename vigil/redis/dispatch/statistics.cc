#include "vigil/redis/dispatch/statistics.h"

#include <algorithm>
#include <bit>

#include "absl/strings/str_cat.h"
#include "vigil/internal/hooks.h"

namespace vigil::redis {
namespace {

// At most this many distinct error codes are counted, because scripts can invent any number.
constexpr size_t kErrorCodesMax = 128;
constexpr size_t kErrorCodeBytesMax = 32;

}  // namespace

// Like Redis' slow log, keeps at most 32 arguments of at most 128 bytes each.
std::vector<std::string> Abridged(const RedisCommand& command, Arguments arguments) {
  constexpr size_t kCountMax = 32, kBytesMax = 128;
  std::vector<std::string> words;
  for (const std::string_view word : arguments) {
    if (words.size() == kCountMax - 1 && arguments.size() > kCountMax) {
      words.push_back(absl::StrCat("... (", arguments.size() - words.size(), " more arguments)"));
      break;
    }
    const size_t names = command.is_subcommand() ? 2 : 1;
    if (words.size() >= names && command.has(kSensitive)) {
      words.emplace_back("(redacted)");
      continue;
    }
    words.emplace_back(word.substr(0, kBytesMax));
    if (word.size() > kBytesMax)
      absl::StrAppend(&words.back(), "... (", word.size() - kBytesMax, " more bytes)");
  }
  return words;
}

[[gnu::noinline]] Statistics::Row* Statistics::NewRow(size_t slot) {
  const MutexLock lock(mutex_);
  if (by_slot_[slot] == nullptr) by_slot_[slot] = &rows_.emplace_front();
  return by_slot_[slot];
}

inline void Statistics::Count(std::initializer_list<std::pair<size_t, uint64_t>> amounts) {
  constexpr std::memory_order kRelaxed = std::memory_order_relaxed;
  const auto slot = static_cast<size_t>(OwnThreadSlot());
  Row* const known = by_slot_[slot];
  Row& row = known != nullptr ? *known : *NewRow(slot);
  for (const auto& [cell, amount] : amounts) {
    std::atomic<uint64_t>& count = row[cell];
    if (slot < kThreadSlots) {
      count.store(count.load(kRelaxed) + amount, kRelaxed);
    } else {
      count.fetch_add(amount, kRelaxed);
    }
  }
}

uint64_t Statistics::Sum(size_t cell) const {
  uint64_t sum = 0;
  for (const Row& row : rows_) sum += row[cell];
  return sum - reset_[cell];
}

[[gnu::flatten]] void Statistics::Add(Counter counter, uint64_t amount) {
  Count({{static_cast<size_t>(counter), amount}});
}

[[gnu::flatten]] void Statistics::AddCall(const RedisCommand& command, int64_t nanoseconds,
                                          bool failed) {
  if (command.number >= kCommandsMax) return;
  const auto took = static_cast<uint64_t>(nanoseconds);
  const size_t bucket = std::min<size_t>(std::bit_width(took >> 10), CommandCounts::kBuckets - 1);
  Count({{CellOf(command, kFirstBucket) + bucket, 1}, {CellOf(command, kNanoseconds), took}});
  if (failed) Count({{CellOf(command, kFailed), 1}});
}

void Statistics::AddRejection(const RedisCommand& command) {
  if (command.number < kCommandsMax) Count({{CellOf(command, kRejected), 1}});
}

void Statistics::AddError(std::string_view reply) {
  Add(Counter::kErrorReplies);
  const size_t end = reply.substr(0, kErrorCodeBytesMax).find_first_of(" \r");
  const std::string code(end == std::string_view::npos ? "ERR" : reply.substr(1, end - 1));
  const MutexLock lock(mutex_);
  if (errors_.size() < kErrorCodesMax || errors_.contains(code)) ++errors_[code];
}

uint64_t Statistics::Get(Counter counter) const {
  const MutexLock lock(mutex_);
  return Sum(static_cast<size_t>(counter));
}

CommandCounts Statistics::Get(const RedisCommand& command) const {
  if (command.number >= kCommandsMax) return {};
  const MutexLock lock(mutex_);
  CommandCounts counts{.nanoseconds = Sum(CellOf(command, kNanoseconds)),
                       .rejected = Sum(CellOf(command, kRejected)),
                       .failed = Sum(CellOf(command, kFailed))};
  for (size_t i = 0; i < counts.buckets.size(); ++i)
    counts.calls += counts.buckets[i] = Sum(CellOf(command, kFirstBucket) + i);
  return counts;
}

std::map<std::string, uint64_t> Statistics::errors() const {
  const MutexLock lock(mutex_);
  return errors_;
}

void Statistics::Reset() {
  const MutexLock lock(mutex_);
  for (size_t cell = 0; cell < kCells; ++cell) reset_[cell] += Sum(cell);
  errors_.clear();
}

}  // namespace vigil::redis
