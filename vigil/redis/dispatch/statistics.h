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
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "engine/base/mutex.h"
#include "engine/base/slow_log.h"
#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

class Stopwatch {
 public:
  int64_t nanoseconds() const {
    return std::chrono::nanoseconds(Clock::now() - start_).count();
  }

 private:
  using Clock = std::chrono::steady_clock;
  const Clock::time_point start_ = Clock::now();
};

enum class Counter {
  kConnections,
  kRejectedConnections,
  kInputBytes,
  kOutputBytes,
  kKeyspaceHits,
  kKeyspaceMisses,
  kErrorReplies,
  kOutputLimitDisconnections,  // the last
};

struct CommandCounts {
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
std::vector<std::string> Abridged(const RedisCommand& command,
                                  Arguments arguments);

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
  using Cell = std::atomic<uint64_t>;
  struct CommandCells {
    Cell calls, nanoseconds, rejected, failed;
  };
  struct alignas(64) Stripe {
    std::array<Cell,
               static_cast<size_t>(Counter::kOutputLimitDisconnections) + 1>
        counters;
    std::array<CommandCells, kCommandsMax> commands;
  };
  static constexpr size_t kStripes = 8;
  Stripe& Mine();

  std::vector<Stripe> stripes_ = std::vector<Stripe>(kStripes);
  mutable Mutex mutex_;
  std::map<std::string, uint64_t> errors_ ABSL_GUARDED_BY(mutex_);
  SlowLog<SlowCommand> slow_log_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_STATISTICS_H_
