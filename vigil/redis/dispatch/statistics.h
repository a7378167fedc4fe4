// Statistics: what INFO and SLOWLOG tell about a port.
//
// Thread-safety: thread-safe. Threads count in stripes of their own.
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
  kOutputLimitDisconnections,  // the last
};

struct CommandCounts {
  // Bucket i has the calls that took less than 1024 << i nanoseconds, and are in no earlier one.
  // The last also has all that took longer than that, a second.
  static constexpr size_t kBuckets = 21;

  std::array<uint64_t, kBuckets> buckets = {};
  uint64_t calls = 0;
  uint64_t nanoseconds = 0;
  uint64_t rejected = 0;  // refused before it ran
  uint64_t failed = 0;    // ran, and replied with an error
};

struct SlowCommand {
  uint64_t id = 0;
  absl::Time at;
  absl::Duration took;
  std::vector<std::string> arguments;  // shortened, as in Redis
  std::string client_address;
  std::string client_name;
};

// For SlowCommand::arguments.
std::vector<std::string> Abridged(const RedisCommand& command, Arguments arguments);

class Statistics {
 public:
  // A table has fewer entries, subcommands included. Further ones are not counted.
  static constexpr size_t kCommandsMax = 512;

  void Add(Counter counter, uint64_t amount = 1);
  void AddCall(const RedisCommand& command, int64_t nanoseconds, bool failed);
  void AddRejection(const RedisCommand& command);
  // `reply` begins with '-'.
  void AddError(std::string_view reply);

  uint64_t Get(Counter counter) const;
  CommandCounts Get(const RedisCommand& command) const;
  // By code: "ERR", "NOAUTH".
  std::map<std::string, uint64_t> errors() const;
  SlowLog<SlowCommand>& slow_log() { return slow_log_; }

  void Reset();  // all but the slow log

 private:
  // First a cell for each Counter; then these, for each command.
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
  // As in StripedCounters, but only threads that count have a row: it takes 96 KiB.
  using Row = std::array<std::atomic<uint64_t>, kCells>;

  // Each pair is a cell, and what is added to it.
  void Count(std::initializer_list<std::pair<size_t, uint64_t>> amounts);
  Row* NewRow(size_t slot);
  uint64_t Sum(size_t cell) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::array<std::atomic<Row*>, kThreadSlots + 1> by_slot_{};
  mutable Mutex mutex_;
  std::forward_list<Row> rows_ ABSL_GUARDED_BY(mutex_);
  // The sums at the last Reset(), which cannot write the rows of other threads.
  std::array<uint64_t, kCells> reset_ ABSL_GUARDED_BY(mutex_) = {};
  std::map<std::string, uint64_t> errors_ ABSL_GUARDED_BY(mutex_);
  SlowLog<SlowCommand> slow_log_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_STATISTICS_H_
