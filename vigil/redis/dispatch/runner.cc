#include "vigil/redis/dispatch/runner.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/command/command.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/hooks.h"
#include "vigil/reason.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The body of a transaction. It resets the database and the effects in `context` for each attempt.
// REQUIRES: `context` has no effects yet.
class TransactionBody {
 public:
  TransactionBody(Context& context, absl::FunctionRef<void()> commands)
      : context_(context), database_(context.database), commands_(commands) {}

  absl::Status operator()(Transaction& data) const {
    context_.data = &data;
    context_.database = database_;
    if (std::exchange(has_run_, true)) context_.effects = {};
    commands_();
    context_.effects.popped = HasPopped(data);
    context_.data = nullptr;
    if (context_.effects.abort_error.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError("a command undid the transaction");
  }

  RunResult Failure(const absl::Status& status, const Plan& plan) const {
    if (context_.effects.popped && context_.effects.abort_error.empty()) {
      if (RunResult kept = RunResult::PoppedBefore(status, plan); kept.error.empty()) return kept;
    }
    Context::Effects undone = std::exchange(context_.effects, {});
    context_.database = database_;
    if (undone.abort_error.empty()) return RunResult::Failed(status);
    return {.error = std::move(undone.abort_error), .needs_shown = undone.needs_shown};
  }

 private:
  Context& context_;
  const int database_;
  const absl::FunctionRef<void()> commands_;
  mutable bool has_run_ = false;
};

// Returns true if a kMayWrite command may run read-only after the node has refused to write. As in
// Redis, such a server runs a script until the script tries to write.
//
// The exception is a client that requires quorum writes, and so must not see data that a failover
// can still undo. Its script is refused on a master that has lost its quorum, and on a replica that
// has no link to its master.
bool MayRunAsRead(Reason refusal, Ack ack, Context& context) {
  // Always allow the read-only run if the node follows a Redis master, or if the node refuses to
  // serve its stale data. The second case is safe, because the script then cannot read any key.
  if (refusal == Reason::kExternalReplica || context.stale) return true;
  if (refusal == Reason::kNotMaster) return !IsQuorum(ack) || !context.service.IsStale(SteadyNow());
  return !IsQuorum(ack) && (refusal == Reason::kNoReplicas || refusal == Reason::kNoQuorum);
}

// If the transaction was aborted because a script called INFO, stores the node's status in
// `context.shown` and calls `run` again. Otherwise returns `failure`. The status is too expensive
// to fetch before every script.
template <typename Run>
[[gnu::noinline]] auto AgainIfNodeNotShown(RunResult failure, Context& context, Run run)
    -> decltype(run()) {
  if (!failure.needs_shown) return failure;
  const ShownNode shown{context.service.ShownStatus(), context.service.Following()};
  const absl::Cleanup forget = [&] { context.shown = nullptr; };
  context.shown = &shown;
  context.refusal = absl::OkStatus();
  return run();
}

// Returns the size limit for the replies of one transaction. Unlike a pipeline, a transaction holds
// all its replies in memory before sending any. The limit always leaves room for the largest value.
size_t ReplyBytesMax(const Service& service) {
  const size_t max_memory = service.node()->admin().GetOptions().max_memory;
  if (max_memory == 0) return SIZE_MAX;
  return std::max(max_memory, 2 * service.limits().max_value_bytes);
}

}  // namespace

TransactOptions OptionsFor(const Plan& plan, const Service& service) {
  TransactOptions options{.all_keys = (plan.flags & kAllKeys) != 0};
  if (!options.all_keys) return options;
  // Raise `busy_after`, the time after which a transaction counts as hung and can trigger a
  // failover, above the script time limit. The extra second allows for stopping the script and
  // freeing its memory.
  options.busy_after = std::max<absl::Duration>(
      options.busy_after, service.options()->script_time_limit + absl::Seconds(1));
  return options;
}

RunResult RunResult::Failed(const absl::Status& status) {
  return {
      ErrorOf(status),
      {},
      absl::IsDeadlineExceeded(status) || absl::IsCancelled(status) || absl::IsInternal(status)};
}

RunResult RunResult::PoppedBefore(const absl::Status& status, const Plan& plan) {
  const std::optional<Receipt> receipt = ReceiptOf(status);
  const bool alone = plan.has_one_write();
  // Elements that the master has popped are gone from the store, so the client should get them
  // despite the error. That needs proof of the pop: `status` must carry the write's log position
  // or, for a single write, the master's result. Without proof, the elements may only come from a
  // replica's optimistic run of the commands, which the master may never have committed.
  const bool delivers = receipt || (alone && UnconfirmedResultOf(status));
  if (RunResult failed = Failed(status); !failed.outcome_unknown || !delivers) return failed;
  return {.applied = {.receipt = receipt.value_or(Receipt{}),
                      .changed = receipt.has_value(),
                      .pending = !alone,
                      .popped = true},
          .one_write = alone,
          .has_missed_ack = true};
}

Plan OwnedRun::MakePlan() const {
  return queue.MakePlan(context.database, *context.service.node());
}

void Plan::Add(const RedisCommand& command, Arguments arguments, int database, Node& node) {
  if (!command.is_data()) return;
  flags |= command.flags;
  writes += command.has(kWrite);
  if (command.has(kAllKeys | kPubSub)) return;
  const auto add = [&](std::string_view key) { keys.emplace_back(key, KeyOptions{database}); };
  command.keys.fixed.ForEach(arguments, add);
  if (command.keys.search == KeySpec::Search::kNone) return;
  const KeySpec::Found found = command.keys.Find(arguments);
  found.keys.ForEach(arguments, add);
  if (found.all_keys) flags |= kAllKeys;
  if (found.database && *found.database >= 0 && *found.database < Hooks(node).limits().databases)
    keys.push_back({keys.back().name, {static_cast<int>(*found.database)}});
}

std::optional<RunResult> RunNow(Context& context, const Plan& plan, const RunMode& mode,
                                absl::FunctionRef<void()> body) {
  Node& node = *context.service.node();
  const Tracking::TransactionScope scope(context.no_loop);
  const TransactionBody run(context, body);
  TransactOptions options = OptionsFor(plan, context.service);
  options.read_only = (plan.flags & (kWrite | kMayWrite)) == 0;
  if (!options.read_only) options.ack = mode.ack;
  if (options.all_keys)
    context.stale =
        !context.service.options()->serve_stale_data && context.service.IsStale(SteadyNow());
  const int database = context.database;
  const Reason standby = options.read_only ? Reason::kNone : context.service.refusal();
  absl::StatusOr<CommitResult> result =
      standby == Reason::kNone
          ? Hooks(node).Transact(plan.keys, run, options, mode.manual_flush)
          : engine::WithReason(standby,
                               absl::FailedPreconditionError("the server takes no writes"));
  if (result.ok()) return RunResult{.applied = *result, .one_write = plan.has_one_write()};

  const Reason reason = ReasonOf(result.status());
  if (reason == Reason::kBackPressure ||
      (reason == Reason::kNotMaster && mode.forward && standby == Reason::kNone)) {
    context.database = database;
    return std::nullopt;
  }
  if ((plan.flags & kWrite) == 0 && MayRunAsRead(reason, mode.ack, context)) {
    context.refusal = result.status();
    options.read_only = true;
    options.ack = Ack::kMemory;
    result = Hooks(node).Transact(plan.keys, run, options,
                                  /*manual_flush=*/false);
    if (result.ok()) return RunResult{{}, *result};
  }
  return AgainIfNodeNotShown(run.Failure(result.status(), plan), context,
                             [&] { return RunNow(context, plan, mode, body); });
}

RunResult RunWaiting(Context& context, const Plan& plan, Ack ack, absl::Duration timeout,
                     absl::FunctionRef<void()> body) {
  context.effects = {};  // Discard the effects of the earlier attempt by RunNow().
  // Allow reads of stale data, because the master validates them before it commits the transaction.
  context.stale = false;
  const Tracking::TransactionScope scope(context.no_loop);
  const TransactionBody run(context, body);
  TransactOptions options = OptionsFor(plan, context.service);
  options.ack = ack;
  options.timeout = timeout;
  const absl::StatusOr<Receipt> receipt = context.service.node()->Update(plan.keys, run, options);
  if (!receipt.ok()) {
    return AgainIfNodeNotShown(run.Failure(receipt.status(), plan), context,
                               [&] { return RunWaiting(context, plan, ack, timeout, body); });
  }
  return {{}, {.receipt = *receipt, .changed = true}};
}

RunResult RunFresh(Context& context, const Plan& plan, const Freshness& freshness,
                   absl::Duration timeout, absl::FunctionRef<void()> body) {
  RunResult result;
  const auto read = [&, database = context.database] {
    context.database = database;
    context.effects = {};
    result = RunNow(context, plan, {}, body).value();  // RunNow() returns nullopt only for writes.
  };
  const auto point = context.service.node()->Read(freshness, read, timeout);
  return point.ok() ? result : RunResult{StaleError(point.status())};
}

void CommandQueue::Add(const RedisCommand& command, Arguments arguments) {
  Entry entry{&command};
  size_t size = 0;
  for (const std::string_view word : arguments) size += word.size();
  if (!arena_) arena_ = std::make_shared<std::pmr::monotonic_buffer_resource>();
  char* next = static_cast<char*>(arena_->allocate(size, /*alignment=*/1));
  entry.bytes = {next, size};
  for (const std::string_view word : arguments) {
    entry.arguments.emplace_back(next, word.size());
    next = std::copy(word.begin(), word.end(), next);
  }
  if (command.cache_key != nullptr) {
    entry.cache_key = command.cache_key(arguments);
    memory_bytes_ += KeyName(*entry.cache_key).name.size();
  } else if (command.has(kRecipe)) {
    entry.queue_key = Concat({internal::kQueuePrefix, arguments[1]});
  }
  memory_bytes_ += sizeof entry + size + arguments.size_bytes() + entry.queue_key.size();
  flags_ |= command.flags;
  entries_.push_back(std::move(entry));
}

void CommandQueue::Watch(WatchedKey key) {
  memory_bytes_ += sizeof key + key.key().name.size();
  watched_.push_back(std::move(key));
}

Plan CommandQueue::MakePlan(int database, Node& node) const {
  Plan plan;
  for (const WatchedKey& watched : watched_) plan.keys.push_back(watched.key());
  for (const Entry& entry : entries_) {
    if (!entry.runs_within()) continue;
    plan.Add(*entry.command, entry.arguments, database, node);
    if (entry.command->has(kRecipe)) {
      if (entry.cache_key) {
        plan.keys.push_back(*entry.cache_key);
      } else {
        plan.keys.push_back({entry.queue_key, {kProtectedDatabase}});
      }
      plan.flags |= entry.command->flags;
      ++plan.writes;
    }
    if (entry.command->name != "select") continue;
    const int64_t selected = ParseInteger(entry.arguments[1]).value_or(-1);
    if (selected >= 0 && selected < Hooks(node).limits().databases)
      database = static_cast<int>(selected);
  }
  return plan;
}

void CommandQueue::RunWithin(Context& context, int protocol, size_t reply_bytes_max,
                             Values values) {
  results_ = {.first_database = context.database};
  results_.watched_key_changed =
      std::any_of(watched_.begin(), watched_.end(),
                  [&](const WatchedKey& key) { return HasChanged(*context.data, key); });
  if (watched_key_changed()) return;
  // If a single command's reply exceeds the output limit, the command is still applied and its
  // client is disconnected, as in Redis. If the command were rolled back, one large element would
  // make the pop of every blocked client fail.
  const size_t disconnects_above = entries_.size() == 1 ? reply_bytes_max : SIZE_MAX;
  reply_bytes_max = std::min(reply_bytes_max, ReplyBytesMax(context.service));
  Reply reply(results_.replies, protocol, reply_bytes_max);
  for (const Entry& entry : entries_) {
    if (!entry.runs_within()) continue;
    const size_t begin = reply.size();
    if (values == Values::kBorrowed) Borrow(*context.data, entry.bytes);
    Stopwatch stopwatch;
    Call call(context, *entry.command, entry.arguments, reply);
    call.Run();
    results_.commands.emplace_back(context.database, stopwatch.Lap(), reply.size() - begin);
    if (reply.size() > reply_bytes_max && reply.size() <= disconnects_above) {
      call.Abort(absl::StrCat("ERR the replies of the transaction take more than ", reply_bytes_max,
                              " bytes (maxmemory, client-output-buffer-limit); split it"));
    }
    if (!context.effects.abort_error.empty()) return;
  }
}

bool CommandQueue::HasAllResults() const {
  return std::ssize(results_.commands) ==
         std::ranges::count_if(entries_, [](const Entry& entry) { return entry.runs_within(); });
}

void CommandQueue::Finish(Context& context, Reply& reply, Done done) {
  std::string_view replies = results_.replies;
  auto result = results_.commands.begin();
  context.database = results_.first_database;
  for (const Entry& entry : entries_) {
    if (!entry.refusal.empty()) {
      reply.Error(entry.refusal);
      continue;
    }
    const size_t begin = reply.size();
    int64_t nanoseconds = 0;
    if (entry.runs_within()) {
      size_t bytes = 0;
      std::tie(context.database, nanoseconds, bytes) = *result++;
      reply.Raw(replies.substr(0, bytes));
      replies.remove_prefix(std::min(bytes, replies.size()));
    } else {
      Stopwatch stopwatch;
      Call call(context, *entry.command, entry.arguments, reply);
      call.Run();
      nanoseconds = stopwatch.Lap();
    }
    done(*entry.command, entry.arguments, context.database, nanoseconds, reply.Since(begin));
  }
}

}  // namespace vigil::redis
