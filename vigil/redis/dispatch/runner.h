// Runs data commands as a transaction of the node.
//
//   HookedNode::Transact, on the session's thread ─▶ applied or refused (the usual case)
//     ├─ this is a replica that forwards writes ─▶ the master runs the commands (forwarding.h)
//     ├─ back-pressure, or the master cannot run them ─▶ Node::Update, on a worker thread
//     └─ writes are refused, but the commands are only kMayWrite ─▶ Transact, read-only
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

// The keys and flags that a transaction must declare before it runs. The keys point into the
// arguments of the commands.
struct Plan {
  std::vector<KeyName> keys;
  uint32_t flags = 0;  // The union of the flags of all commands.
  size_t writes = 0;   // The number of commands with the flag kWrite.

  // Adds the keys and flags of a command. `node` is asked for its number of databases only by the
  // few commands that name a second database.
  void Add(const RedisCommand& command, Arguments arguments, int database, Node& node);
  void Clear() {
    keys.clear();
    flags = 0;
    writes = 0;
  }
  bool has_one_write() const { return writes == 1 && (flags & kMayWrite) == 0; }
};

struct RunResult {
  std::string error = {};  // If not empty, this error replaces the replies of the commands.
  CommitResult applied = {};
  bool outcome_unknown = false;  // True if the transaction may have been applied despite `error`.
  bool one_write = false;        // The result of Plan::has_one_write().
  bool has_missed_ack = false;   // True if PoppedBefore() delivers the elements.
  // True if the transaction failed because a script called INFO. It must then be rerun with a
  // snapshot of the node's status (Context::shown).
  bool needs_shown = false;

  static RunResult Failed(const absl::Status& status);
  // Returns the result for commands that popped elements and then failed with `status`. If the
  // master applied the pop and only its durability is unknown, the result is not an error, so that
  // the client can still receive the elements.
  static RunResult PoppedBefore(const absl::Status& status, const Plan& plan);
};

// Returns true if EXEC runs `command` within its transaction, rather than after the transaction.
inline bool RunsWithin(const RedisCommand& command) {
  return command.has(kIsData | kPure) || (command.has(kRecipe) && !command.has(kNoMulti));
}
TransactOptions OptionsFor(const Plan& plan, const Service& service);

struct RunMode {
  Ack ack = Ack::kMemory;
  bool forward = false;  // The value of RedisServerOptions::forward_writes.
  // True if the caller will write the log to its file (PersistLog) before it replies, so that
  // many commands share one write. See HookedNode::Transact.
  bool manual_flush = false;
};

// These functions call `body` in a transaction. `body` runs the commands. It may be called more
// than once, so it must first discard the replies of its previous call. RunNow() never blocks. It
// returns nullopt if the transaction has to wait, which RunWaiting() can do.
std::optional<RunResult> RunNow(Context& context, const Plan& plan, const RunMode& mode,
                                absl::FunctionRef<void()> body);
RunResult RunWaiting(Context& context, const Plan& plan, Ack ack, absl::Duration timeout,
                     absl::FunctionRef<void()> body);
// Runs read-only commands after waiting until this node's data satisfies `freshness`.
RunResult RunFresh(Context& context, const Plan& plan, const Freshness& freshness,
                   absl::Duration timeout, absl::FunctionRef<void()> body);

// A CommandQueue holds copies of commands that must outlive the input buffer: the commands between
// MULTI and EXEC, or a single command that has to wait.
//
// Thread-safety: thread-compatible.
class CommandQueue {
 public:
  struct Entry {
    const RedisCommand* command;
    std::string_view bytes = {};                   // All arguments, stored in the queue's arena.
    std::vector<std::string_view> arguments = {};  // Views into `bytes`.
    // If not empty, the command does not run, and this error is its reply.
    std::string refusal = {};
    // A kRecipe command has either a `queue_key` or a `cache_key`.
    std::string queue_key = {};  // The key under which the job queue is stored.
    std::optional<CacheKey> cache_key = {};

    bool runs_within() const { return refusal.empty() && RunsWithin(*command); }
  };
  // The results that RunWithin() stores for Finish().
  struct Results {
    bool watched_key_changed = false;
    int first_database = 0;
    std::string replies = {};
    // For each command that has run: the database that was selected afterwards, the duration in
    // nanoseconds, and the size of the reply.
    std::vector<std::tuple<int, int64_t, size_t>> commands = {};

    static auto Members(auto& self) {
      return std::tie(self.first_database, self.replies, self.commands);
    }
  };

  // kBorrowed means that the queue outlives the transaction, so the transaction need not copy the
  // values in the arguments.
  enum class Values { kCopied, kBorrowed };

  void Add(const RedisCommand& command, Arguments arguments);
  void Watch(WatchedKey key);

  size_t size() const { return entries_.size(); }
  size_t memory_bytes() const { return memory_bytes_; }
  uint32_t flags() const { return flags_; }
  std::vector<Entry>& entries() { return entries_; }
  const std::vector<WatchedKey>& watched() const { return watched_; }

  Plan MakePlan(int database, Node& node) const;
  // The body of the transaction. Runs the commands that can run within a transaction, unless a
  // watched key has changed. Aborts the transaction if the replies exceed `reply_bytes_max` or the
  // node's max_memory.
  void RunWithin(Context& context, int protocol, size_t reply_bytes_max, Values values);
  bool watched_key_changed() const { return results_.watched_key_changed; }
  Results& results() { return results_; }
  bool HasAllResults() const;
  // Finish() is called after the transaction. It runs the remaining commands, and writes the
  // replies of all commands in order. It calls `done` with each command's database, duration and
  // reply.
  using Done = absl::FunctionRef<void(const RedisCommand&, Arguments, int database,
                                      int64_t nanoseconds, std::string_view)>;
  void Finish(Context& context, Reply& reply, Done done);

 private:
  // Stores the arguments. An arena is used because its large blocks return to the operating system
  // when freed. Separate heap allocations would stay in the process, and raise its peak memory
  // while the log writes a large transaction to disk.
  std::shared_ptr<std::pmr::monotonic_buffer_resource> arena_;
  std::vector<Entry> entries_;
  std::vector<WatchedKey> watched_;
  size_t memory_bytes_ = 0;
  uint32_t flags_ = 0;
  Results results_;
};

// A transaction that owns its commands, so that it can wait or move to a worker thread.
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
