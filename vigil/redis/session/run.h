// A CommandRun is a batch of pipelined data commands. Their keys are locked and prefetched
// together, which is faster than doing so for each command. Each command is still a separate
// transaction with its own log record.
//
//   lock all keys ─▶ command ─▶ commit, keep the locks ─▶ command ─▶ ... ─▶ commit and unlock
//
// The commands of a run are either all reads or all writes. A single command is a run of length
// one. A run ends early as soon as another thread waits for one of its locks, so that the other
// thread waits for one command only. The next run is then limited to the length that this run
// reached.
//
// Thread-safety: thread-compatible.
// Lifetime: a run points into the commands of the parser.
#ifndef VIGIL_REDIS_SESSION_RUN_H_
#define VIGIL_REDIS_SESSION_RUN_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis {

class CommandRun {
 public:
  // The longest run. This many commands, with their values and replies, fit into the L1 cache.
  static constexpr size_t kCommandsMax = 32;

  void Begin(const RedisCommand& first, Arguments arguments, int database, const Service& service) {
    // Adapt the length limit. If the previous run ended early, lower the limit to the length that
    // the run reached. If the previous run reached the limit, double the limit.
    if (!is_last()) {
      length_max_ = present_ + 1;
    } else if (length_ == length_max_) {
      length_max_ = std::min(2 * length_max_, kCommandsMax);
    }
    plan_.Clear();
    plan_.Add(first, arguments, database, *service.node());
    commands_[0] = &first;
    arguments_ = arguments;
    length_ = 1;
    present_ = 0;
    nanoseconds_ = 0;
  }
  // Adds the commands that follow in `parser`. Stops at the first one that cannot share the run's
  // locks, has the wrong number of arguments, or is not allowed for `user`.
  void Extend(const RequestParser& parser, int database, Service& service, const acl::User& user) {
    const RedisCommand* command = commands_[0];
    if (parser.Ahead(1).empty() || !SharesLocks(*command)) return;
    for (std::string_view name = arguments_[0]; length_ < length_max_; ++length_) {
      const Arguments words = parser.Ahead(length_);
      if (words.empty()) break;
      if (words[0] != name) {
        command = service.commands().Find(name = words[0]);
        if (command == nullptr || !SharesLocks(*command) ||
            command->has(kWrite) != commands_[0]->has(kWrite))
          break;
      }
      if (!command->Accepts(words.size()) ||
          (!user.allows_everything() && CheckRights(user, *command, words)))
        break;
      command->keys.fixed.ForEach(
          words, [&](std::string_view key) { plan_.keys.emplace_back(key, KeyOptions{database}); });
      plan_.flags |= command->flags;
      commands_[length_] = command;
    }
  }

  const Plan& plan() const { return plan_; }
  const RedisCommand& command() const { return *commands_[present_]; }
  Arguments arguments() const { return arguments_; }
  bool is_single() const { return length_ == 1; }
  bool is_last() const { return present_ + 1 >= length_; }
  // Returns false once the run has taken 100 ms, and so must end. Otherwise many slow commands
  // could look like one hung transaction, and trigger a failover (TransactOptions::busy_after).
  bool has_time() const { return nanoseconds_ < 100'000'000; }
  // Advances to the next command, which has `arguments`. The finished command took `nanoseconds`.
  void Next(int64_t nanoseconds, Arguments arguments) {
    nanoseconds_ += nanoseconds;
    arguments_ = arguments;
    ++present_;
  }

 private:
  static bool SharesLocks(const RedisCommand& command) {
    return command.is_data() && !command.has(kAllKeys | kMayWrite | kBlocking | kPubSub | kStale) &&
           command.keys.search == KeySpec::Search::kNone && !command.is_subcommand();
  }

  Plan plan_;
  std::array<const RedisCommand*, kCommandsMax> commands_;
  Arguments arguments_;
  size_t length_ = 0, length_max_ = kCommandsMax;
  size_t present_ = 0;
  int64_t nanoseconds_ = 0;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_RUN_H_
