#include "vigil/redis/dispatch/forwarding.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/base/tuple.h"
#include "vigil/internal/hooks.h"
#include "vigil/reason.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The name of the procedure (a registered transaction) that runs forwarded commands on the master.
// Change the name whenever the format of the request or of the answer changes.
constexpr std::string_view kForwardingProcedure = "__vigil__:redis-2";
// The status code by which the master reports that a command aborted the transaction. The status
// message is the error reply for the client.
constexpr absl::StatusCode kUndoneCode = absl::StatusCode::kOutOfRange;

// A version that no key has. The replica sends it for a watched key that it already knows to have
// changed, so that the master is certain to abort the EXEC. The replica could abort the EXEC
// itself. But waiting for the master's answer makes the replica catch up, so that the client's
// retry reads current data.
constexpr uint64_t kNoSuchVersion = UINT64_MAX;

struct ForwardedJob {
  int database = 0;
  bool resp3 = false;
  size_t reply_bytes_max = 0;
  // The name, database and version of each watched key.
  std::vector<std::tuple<std::string, int, uint64_t>> watched = {};
  std::vector<std::vector<std::string>> commands = {};
  // The remaining fields let the master check the commands that scripts call. The replica cannot
  // check those commands in advance.
  std::string rights = {};  // The user's ACL rules. Empty if the user has all permissions.
  std::deque<std::string> renamed = {};
  std::string user = {};  // The user's name, for error messages.

  static auto Members(auto& self) {
    return std::tie(self.database, self.resp3, self.reply_bytes_max, self.watched, self.commands,
                    self.rights, self.renamed, self.user);
  }
};

auto AnswerMembers(OwnedRun& job) {
  Context::Effects& effects = job.context.effects;
  return std::tie(job.queue.results(), effects.published, effects.local_messages, effects.block,
                  effects.denials);
}

// Returns the approximate size limit of a procedure's result.
size_t ResultBytesMax(const Service& service) {
  return service.limits().max_value_bytes + (128 << 10);
}

uint64_t VersionIn(Transaction& data, const KeyName& key) {
  const std::optional<KeyInfo> info = data.Inspect(key.name, {key.database});
  return info ? info->version.index : 0;
}

// Adds the watched keys and their versions to `request`. Returns a log position at which the keys
// had these versions, or nullopt if this node cannot read its data.
std::optional<ReadPoint> AddWatched(OwnedRun& job, ForwardedJob& request) {
  const std::vector<WatchedKey>& watched = job.queue.watched();
  if (watched.empty()) return ReadPoint{};
  Node& node = *job.context.service.node();
  // Read the log position before checking the watched keys. The position then lies between WATCH
  // and the check. So a key that the check finds unchanged had the same version at that position.
  const auto point = node.Read(
      Freshness::Local(), [] {}, absl::ZeroDuration());
  const auto add = [&](Transaction& data) {
    for (const WatchedKey& each : watched) {
      const KeyName key = each.key();
      request.watched.emplace_back(key.name, key.database,
                                   HasChanged(data, each) ? kNoSuchVersion : VersionIn(data, key));
    }
    return absl::OkStatus();
  };
  if (!point.ok() || !node.Update(job.MakePlan().keys, add, {.read_only = true}).ok())
    return std::nullopt;
  return *point;
}

// Adds a command to `request`. Returns false if the command needs this port's state, and so cannot
// be forwarded.
bool AddCommand(Context& context, const RedisCommand& command, Arguments arguments,
                ForwardedJob& request) {
  // Do not forward PUBLISH, PUBSUB or SCRIPT, which use this port's subscribers or script cache.
  if (command.has(kPubSub) || (command.has(kPure) && command.has(kNoScript))) return false;
  // Do not forward reads under CLIENT TRACKING, because this port must record the keys read.
  if (context.tracker != 0 && command.has(kReadOnly | kMayWrite)) return false;
  std::vector<std::string>& words =
      request.commands.emplace_back(arguments.begin(), arguments.end());
  if (!command.make_portable) return true;
  std::string unused;
  Reply reply(unused, 2);
  Call call(context, command, arguments, reply);
  return command.make_portable(call, words);
}

bool MayTakeElements(const RedisCommand& command) {
  return command.category == "scripting" || command.has(kBlocking) ||
         command.name.ends_with("getdel") || command.name == "lmove" ||
         command.name.ends_with("claim") || command.name.find("pop") != std::string::npos;
}

}  // namespace

std::optional<AsyncOperation> Forward(OwnedRun& job, Ack ack, absl::Duration timeout,
                                      Done<CallResult> done) {
  ForwardedJob request{job.context.database, job.protocol == 3, job.reply_bytes_max};
  if (job.context.user) {
    request.rights = job.context.user->Rights();
    request.user = job.context.user->name();
  }
  request.renamed = job.context.service.commands().renamed();
  bool pops = false;
  for (const CommandQueue::Entry& entry : job.queue.entries()) {
    if (!entry.runs_within()) continue;
    if (!AddCommand(job.context, *entry.command, entry.arguments, request)) return std::nullopt;
    pops |= MayTakeElements(*entry.command);
  }
  const std::optional<ReadPoint> read_at = AddWatched(job, request);
  if (!read_at) return std::nullopt;
  std::string bytes;
  internal::TupleWriter(bytes).Add(request);
  const Service& service = job.context.service;
  const Plan plan = job.MakePlan();
  const TransactOptions scope = OptionsFor(plan, service);
  const CallOptions options{
      .all_keys = scope.all_keys, .ack = ack, .timeout = timeout, .busy_after = scope.busy_after};
  const AsyncOperation call =
      CallAt(service.node()->async(), *read_at, kForwardingProcedure, plan.keys, bytes, options)
          .Then(std::move(done));
  if (!call.accepted()) return std::nullopt;
  return pops ? call : AsyncOperation();
}

std::optional<RunResult> TakeAnswer(OwnedRun& job, const absl::StatusOr<CallResult>& called) {
  const absl::Status& status = called.status();
  const Reason reason = ReasonOf(status);
  // Return nullopt if the master cannot run the job, or if the job is too large. The caller then
  // runs the commands on this replica, and the master only validates and commits their writes
  // (Node::Update). That also works for large replies, which then do not cross the network.
  if (absl::IsUnimplemented(status) || reason == Reason::kTooLarge) return std::nullopt;
  if (status.code() == kUndoneCode) return RunResult{std::string(status.message())};
  job.context.effects = {};
  job.queue.results() = {.watched_key_changed = absl::IsAborted(status)};
  if (job.queue.watched_key_changed()) return RunResult{};
  const std::optional<std::string> popped = UnconfirmedResultOf(status);
  if (!called.ok() && !popped) return RunResult::Failed(status);
  auto members = AnswerMembers(job);
  internal::TupleReader(popped ? *popped : called->value).Read(members);
  if (!job.queue.HasAllResults())
    return RunResult::Failed(
        absl::DeadlineExceededError("the master's answer is malformed: the outcome is unknown"));
  if (popped) return RunResult::PoppedBefore(status, job.MakePlan());
  return RunResult{{}, {.receipt = called->receipt, .changed = called->changed}};
}

Subscription ServeReplicas(Service& service) {
  if (service.node() == nullptr) return {};
  return Hooks(*service.node())
      .RegisterProcedure(kForwardingProcedure,
                         [&service](Transaction& data, auto, std::string_view request) {
                           return RunForwarded(service, data, request);
                         })
      .value_or(Subscription());
}

absl::StatusOr<std::string> RunForwarded(Service& service, Transaction& data,
                                         std::string_view request) {
  internal::TupleReader in(request);
  auto sent = in.Read<ForwardedJob>();
  if (!in.read_all()) return absl::UnimplementedError("the master does not know all arguments");
  if (sent.database < 0 || sent.database >= service.limits().databases)
    return absl::InvalidArgumentError("DB index is out of range");
  if (sent.renamed != service.commands().renamed())
    return absl::UnimplementedError("the master has renamed other commands");
  for (const auto& [key, database, version] : sent.watched) {
    if (VersionIn(data, {key, {database}}) != version)
      return absl::AbortedError("a watched key has changed");
  }
  OwnedRun job{
      .context = {.service = service, .database = sent.database, .data = &data, .forwarded = true},
      .protocol = sent.resp3 ? 3 : 2,
      .reply_bytes_max = std::min(sent.reply_bytes_max, ResultBytesMax(service))};
  if (!sent.rights.empty()) {
    const auto user = std::make_shared<acl::User>(sent.user);
    if (user->Apply(SplitAtSpaces(sent.rights)))
      return absl::UnimplementedError("the master has no such rule");
    job.context.user = user;
  }
  for (const std::vector<std::string>& words : sent.commands) {
    const std::vector<std::string_view> arguments(words.begin(), words.end());
    Unresolved ignored;
    const RedisCommand* const command =
        words.empty() ? nullptr : service.commands().Resolve(arguments, ignored);
    if (command == nullptr || !RunsWithin(*command))
      return absl::UnimplementedError("the master has no such command");
    job.queue.Add(*command, arguments);
  }
  job.Run(CommandQueue::Values::kCopied);
  if (job.queue.results().replies.size() > ResultBytesMax(service))
    return absl::UnimplementedError("the replies are too large to be sent");
  if (const std::string& error = job.context.effects.abort_error; !error.empty())
    return absl::Status(kUndoneCode, error);
  std::string answer;
  internal::TupleWriter(answer).Add(AnswerMembers(job));
  return answer;
}

}  // namespace vigil::redis
