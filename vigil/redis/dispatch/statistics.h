// Statistics collects the figures that INFO and SLOWLOG report about a port.
//
// Thread-safety: thread-safe. Each thread updates its own row of counters, which avoids contention.
#ifndef VIGIL_REDIS_DISPATCH_STATISTICS_H_
#define VIGIL_REDIS_DISPATCH_STATISTICS_H_

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/slow_log.h"
#include "engine/concurrency/thread_slot.h"
#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

class Stopwatch {
 public:
  // Returns the nanoseconds since the last call, or since the start.
  int64_t Lap() {
    const Clock::time_point began = std::exchange(start_, Clock::now());
    return std::chrono::nanoseconds(start_ - began).count();
  }

 private:
  using Clock = std::chrono::steady_clock;
  Clock::time_point start_ = Clock::now();
};

enum class Counter {
  kConnections,
  kRejectedConnections,
  kInputBytes,
  kOutputBytes,
  kKeyspaceHits,
  kKeyspaceMisses,
  kErrorReplies,
  kDeniedAuth,
  kDeniedCommand,
  kDeniedKey,
  kDeniedChannel,
  kInputLimitDisconnections,
  kOutputLimitDisconnections,  // Must stay last: Statistics::kCounters depends on it.
};

struct CommandCounts {
  // Bucket i counts the calls that took less than 1024 << i nanoseconds and fit no earlier bucket.
  // The last bucket, whose bound is about a second, also counts all slower calls.
  static constexpr size_t kBuckets = 21;

  std::array<uint64_t, kBuckets> buckets = {};
  uint64_t calls = 0;
  uint64_t nanoseconds = 0;
  uint64_t rejected = 0;  // Calls that were refused before they ran.
  uint64_t failed = 0;    // Calls that ran and replied with an error.
};

struct SlowCommand {
  uint64_t id = 0;
  absl::Time at;
  absl::Duration took;
  std::vector<std::string> arguments;  // Shortened by Abridged().
  std::string client_address;
  std::string client_name;
};

// Returns `arguments` for the slow log: shortened as in Redis, and with secrets redacted.
std::vector<std::string> Abridged(const RedisCommand& command, Arguments arguments);

class Statistics {
 public:
  // An upper bound on the entries of a command table, including subcommands. Entries beyond the
  // bound get no statistics.
  static constexpr size_t kCommandsMax = 512;

  void Add(Counter counter, uint64_t amount = 1);
  void AddCall(const RedisCommand& command, int64_t nanoseconds, bool failed);
  void AddRejection(const RedisCommand& command);
  // Counts an error reply. `reply` is RESP-encoded, so it begins with '-'.
  void AddError(std::string_view reply);

  uint64_t Get(Counter counter) const;
  CommandCounts Get(const RedisCommand& command) const;
  // Returns the number of error replies for each error code, such as "ERR" or "NOAUTH".
  std::map<std::string, uint64_t> errors() const;
  SlowLog<SlowCommand>& slow_log() { return slow_log_; }

  void Reset();  // Resets everything except the slow log.

 private:
  // A cell is one counter in a Row. A row starts with one cell for each Counter, followed by these
  // fields for each command.
  enum Field {
    kNanoseconds,
    kRejected,
    kFailed,
    kFirstBucket,
    kFields = kFirstBucket + CommandCounts::kBuckets
  };
  static constexpr size_t kCounters = static_cast<size_t>(Counter::kOutputLimitDisconnections) + 1;
  static constexpr size_t kCells = kCounters + kCommandsMax * kFields;
  static size_t CellOf(const RedisCommand& command, Field field) {
    return kCounters + command.number * kFields + field;
  }
  // The counters of one thread, as in StripedCounters. A row takes 96 KiB, so it is allocated only
  // when its thread first counts something.
  using Row = std::array<std::atomic<uint64_t>, kCells>;

  // Each pair is the index of a cell and the amount to add to that cell.
  void Count(std::initializer_list<std::pair<size_t, uint64_t>> amounts);
  Row* NewRow(size_t slot);
  uint64_t Sum(size_t cell) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::array<std::atomic<Row*>, kThreadSlots + 1> by_slot_{};
  mutable Mutex mutex_;
  std::forward_list<Row> rows_ ABSL_GUARDED_BY(mutex_);
  // The sums at the last Reset(). Sum() subtracts them, because Reset() must not write to the rows
  // of other threads.
  std::array<uint64_t, kCells> reset_ ABSL_GUARDED_BY(mutex_) = {};
  std::map<std::string, uint64_t> errors_ ABSL_GUARDED_BY(mutex_);
  SlowLog<SlowCommand> slow_log_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_STATISTICS_H_
