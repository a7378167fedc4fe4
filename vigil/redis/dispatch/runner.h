// How data commands become a transaction of the node.
//
//   Node::Transact, on the session's thread ─▶ applied, or refused: the usual case
//     ├─ a replica that forwards ─▶ the master runs them (forwarding.h)
//     ├─ back-pressure, or the master cannot ─▶ Node::Update, on a worker
//     └─ writes are refused, but it only *may* write ─▶ Transact, read-only
#ifndef VIGIL_REDIS_DISPATCH_RUNNER_H_
#define VIGIL_REDIS_DISPATCH_RUNNER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/transaction.h"

namespace vigil::redis {

// What a transaction must declare. It refers to the arguments of its commands.
struct Plan {
  std::vector<KeyName> keys;
  uint32_t flags = 0;  // of all its commands
  size_t writes = 0;   // commands that are kWrite

  // Few commands need to ask `node` for its number of databases.
  void Add(const RedisCommand& command, Arguments arguments, int database, Node& node);
  void Clear() {
    keys.clear();
    flags = 0;
    writes = 0;
  }
  bool has_one_write() const { return writes == 1 && (flags & kMayWrite) == 0; }
};

struct RunResult {
  std::string error = {};  // not empty: the reply, in place of the body's
  CommitResult applied = {};
  bool outcome_unknown = false;  // of an error
  bool one_write = false;        // Plan::has_one_write
  bool needs_shown = false;      // of an error; as in Context::Effects

  static RunResult Failed(const absl::Status& status);
  // Of commands that have popped elements, and then ended with `status`.
  static RunResult PoppedBefore(const absl::Status& status, const Plan& plan);
};

// Whether it runs within the transaction of an EXEC, and not after it.
inline bool RunsWithin(const RedisCommand& command) {
  return command.has(kIsData | kPure) || (command.has(kRecipe) && !command.has(kNoMulti));
}
TransactOptions OptionsFor(const Plan& plan, const Service& service);

struct RunMode {
  Ack ack = Ack::kMemory;
  bool forward = false;       // RedisServerOptions::forward_writes
  bool manual_flush = false;  // as in TransactInLoop
};

// `body` runs the commands, perhaps more than once; it begins by taking back its
// replies. RunNow never waits, and returns nullopt if only RunWaiting can do it.
std::optional<RunResult> RunNow(Context& context, const Plan& plan, const RunMode& mode,
                                absl::FunctionRef<void()> body);
RunResult RunWaiting(Context& context, const Plan& plan, Ack ack, absl::Duration timeout,
                     absl::FunctionRef<void()> body);
// For commands that write nothing. It waits until this node's data are so fresh.
RunResult RunFresh(Context& context, const Plan& plan, const Freshness& freshness,
                   absl::Duration timeout, absl::FunctionRef<void()> body);

// Commands that outlast the input: those between MULTI and EXEC, or one that waits.
// Thread-safety: thread-compatible.
class CommandQueue {
 public:
  struct Entry {
    const RedisCommand* command;
    std::string_view bytes = {};                   // in the queue's arena
    std::vector<std::string_view> arguments = {};  // in `bytes`
    std::string refusal = {};                      // not empty: its reply, and it does not run
    // A kRecipe has one of these two.
    std::string queue_key = {};  // in the protected database
    std::optional<CacheKey> cache_key = {};

    bool runs_within() const { return refusal.empty() && RunsWithin(*command); }
  };
  // What RunWithin leaves for Finish.
  struct Results {
    bool watched_key_changed = false;
    int first_database = 0;
    std::string replies = {};
    // For each command that has run: the database after it, its nanoseconds, the size of its reply.
    std::vector<std::tuple<int, int64_t, size_t>> commands = {};

    static auto Members(auto& self) {
      return std::tie(self.first_database, self.replies, self.commands);
    }
  };

  // Whether the queue outlives the transaction, which then need not copy its values.
  enum class Values { kCopied, kBorrowed };

  void Add(const RedisCommand& command, Arguments arguments);
  void Watch(WatchedKey key);

  size_t size() const { return entries_.size(); }
  size_t memory_bytes() const { return memory_bytes_; }
  uint32_t flags() const { return flags_; }
  std::vector<Entry>& entries() { return entries_; }
  const std::vector<WatchedKey>& watched() const { return watched_; }

  Plan MakePlan(int database, Node& node) const;
  // The body of the transaction: runs the commands that can run within it, unless
  // a watched key has changed. It is undone if their replies take more than
  // `reply_bytes_max`, or more than the node's max_memory.
  void RunWithin(Context& context, int protocol, size_t reply_bytes_max, Values values);
  bool watched_key_changed() const { return results_.watched_key_changed; }
  Results& results() { return results_; }
  bool HasAllResults() const;
  // Afterwards: runs the other commands, and writes the replies of all in order.
  // Tells `done` of each command, with its database, its time and its reply.
  using Done = absl::FunctionRef<void(const RedisCommand&, Arguments, int database,
                                      int64_t nanoseconds, std::string_view)>;
  void Finish(Context& context, Reply& reply, Done done);

 private:
  // Its blocks grow, and large ones go back to the system when they are freed. The heap would
  // keep many blocks of a megabyte, just when the log needs as much again for the disk.
  std::shared_ptr<std::pmr::monotonic_buffer_resource> arena_;
  std::vector<Entry> entries_;
  std::vector<WatchedKey> watched_;
  size_t memory_bytes_ = 0;
  uint32_t flags_ = 0;
  Results results_;
};

// A transaction that owns its commands, so that it can wait, or go to a worker.
struct OwnedRun {
  CommandQueue queue = {};
  Context context;
  bool is_exec = false;
  int protocol;
  size_t reply_bytes_max;

  Plan MakePlan() const;
  void Run(CommandQueue::Values values) {
    queue.RunWithin(context, protocol, reply_bytes_max, values);
  }
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_RUNNER_H_
