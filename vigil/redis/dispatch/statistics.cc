#include "vigil/redis/dispatch/statistics.h"

#include "absl/strings/str_cat.h"

namespace vigil::redis {
namespace {

// Scripts can invent codes without end.
constexpr size_t kErrorCodesMax = 128;
constexpr size_t kErrorCodeBytesMax = 32;

void Count(std::atomic<uint64_t>& cell, uint64_t amount) {
  cell.fetch_add(amount, std::memory_order_relaxed);
}

}  // namespace

// Redis keeps 32 arguments of 128 bytes in its slow log.
std::vector<std::string> Abridged(const RedisCommand& command,
                                  Arguments arguments) {
  constexpr size_t kCountMax = 32, kBytesMax = 128;
  std::vector<std::string> words;
  for (const std::string_view word : arguments) {
    if (words.size() == kCountMax - 1 && arguments.size() > kCountMax) {
      words.push_back(absl::StrCat("... (", arguments.size() - words.size(),
                                   " more arguments)"));
      break;
    }
    const size_t names = command.is_subcommand() ? 2 : 1;
    if (words.size() >= names && command.has(kSensitive)) {
      words.emplace_back("(redacted)");
      continue;
    }
    words.emplace_back(word.substr(0, kBytesMax));
    if (word.size() > kBytesMax)
      absl::StrAppend(&words.back(), "... (", word.size() - kBytesMax,
                      " more bytes)");
  }
  return words;
}

Statistics::Stripe& Statistics::Mine() {
  static std::atomic<size_t> threads = 0;
  thread_local const size_t number = threads++;
  return stripes_[number % kStripes];
}

void Statistics::Add(Counter counter, uint64_t amount) {
  Count(Mine().counters[static_cast<size_t>(counter)], amount);
}

void Statistics::AddCall(const RedisCommand& command, int64_t nanoseconds,
                         bool failed) {
  if (command.number >= kCommandsMax) return;
  CommandCells& cells = Mine().commands[command.number];
  Count(cells.calls, 1);
  Count(cells.nanoseconds, static_cast<uint64_t>(nanoseconds));
  if (failed) Count(cells.failed, 1);
}

void Statistics::AddRejection(const RedisCommand& command) {
  if (command.number < kCommandsMax)
    Count(Mine().commands[command.number].rejected, 1);
}

void Statistics::AddError(std::string_view reply) {
  Add(Counter::kErrorReplies);
  const size_t end = reply.substr(0, kErrorCodeBytesMax).find_first_of(" \r");
  const std::string code(
      end == std::string_view::npos ? "ERR" : reply.substr(1, end - 1));
  const MutexLock lock(mutex_);
  if (errors_.size() < kErrorCodesMax || errors_.contains(code))
    ++errors_[code];
}

uint64_t Statistics::Get(Counter counter) const {
  uint64_t sum = 0;
  for (const Stripe& stripe : stripes_)
    sum += stripe.counters[static_cast<size_t>(counter)];
  return sum;
}

CommandCounts Statistics::Get(const RedisCommand& command) const {
  CommandCounts sum;
  if (command.number >= kCommandsMax) return sum;
  for (const Stripe& stripe : stripes_) {
    const CommandCells& cells = stripe.commands[command.number];
    sum.calls += cells.calls;
    sum.nanoseconds += cells.nanoseconds;
    sum.rejected += cells.rejected;
    sum.failed += cells.failed;
  }
  return sum;
}

std::map<std::string, uint64_t> Statistics::errors() const {
  const MutexLock lock(mutex_);
  return errors_;
}

void Statistics::Reset() {
  for (Stripe& stripe : stripes_) {
    for (Cell& cell : stripe.counters) cell = 0;
    for (CommandCells& cells : stripe.commands)
      cells.calls = cells.nanoseconds = cells.rejected = cells.failed = 0;
  }
  const MutexLock lock(mutex_);
  errors_.clear();
}

}  // namespace vigil::redis
