// CommandRun: the data commands of a pipeline that share one admission, one locking, and one
// wait for their cache misses. Each is still a transaction and a record of its own.
//
//   lock all their keys ─▶ command ─▶ CommitAndContinue ─▶ command ─▶ ... ─▶ the usual commit
//
// Its commands all read, or all write. A single command is a run of one. A run ends early as soon as another thread waits for a
// lock, so that one waits for one command, and not for the run. The next is then planned no
// longer than this one was.
//
// Thread-safety: thread-compatible. Lifetime: it refers to the parser's commands.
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
  // What fits the first-level cache, with the values and the replies.
  static constexpr size_t kCommandsMax = 32;

  void Begin(const RedisCommand& first, Arguments arguments, int database, const Service& service) {
    // Adapts to how far the last one has come, if that was planned as long as it could be.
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
  // Adds those that follow in `parser`, as far as they are sure to be admitted.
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
  // So that many slow commands do not look like one that hangs (busy_after).
  bool has_time() const { return nanoseconds_ < 100'000'000; }
  // The present command has taken so long. `arguments` are those of the next.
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
