// The QUEUE.* commands, which expose vigil::Queue.
#include "vigil/recipes/queue.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

std::optional<Queue> QueueToWrite(Call& call, QueueOptions options = {}) {
  // Ack::kMemory is a placeholder: EXEC decides how durable the whole transaction must be.
  if (call.in_transaction()) return Queue(call.data(), call[1], {.ack = Ack::kMemory});
  if (!AdmitWrite(call, options)) return std::nullopt;
  return Queue(*call.service().node(), call[1], options);
}

// Runs `command`. Within EXEC, an error from `command` aborts the whole transaction. The other
// commands must not be applied if their job could not be pushed, or if the worker no longer holds
// the job.
template <void (*command)(Call&)>
void AllOrNothing(Call& call) {
  const size_t begin = call.reply.size();
  command(call);
  const std::string_view reply = call.reply.Since(begin);
  if (call.in_transaction() && reply.starts_with('-'))
    call.Abort(std::string(reply.substr(1, reply.size() - 3)));
}

const absl::Status& StatusOfWrite(const absl::Status& status) { return status; }
const absl::Status& StatusOfWrite(const absl::StatusOr<PushResult>& pushed) {
  return pushed.status();
}
const Receipt& ReceiptOfWrite(const Receipt& receipt) { return receipt; }
const Receipt& ReceiptOfWrite(const PushResult& pushed) { return pushed.receipt; }

// Calls `write` with an AsyncQueue, or with a Queue within EXEC. Replies with `success` or with the
// error. Outside EXEC, replies with null if a job with the same id is already queued.
void WriteQueue(Call& call, auto write, const WriteReply& success) {
  const std::optional<Queue> queue = QueueToWrite(call);
  if (!queue) return;
  if (call.in_transaction()) {
    const absl::Status status = StatusOfWrite(write(*queue));
    return status.ok() ? success(call.reply) : call.reply.Error(RecipeErrorOf(status));
  }
  // Capturing `state` is safe: the inner lambda runs only if the session still exists.
  Await(call, write(queue->async()),
        [success, state = &call.session().state()](auto written) -> WriteReply {
          if (absl::IsAlreadyExists(written.status())) return &Reply::Null;
          return ReplyTo(std::move(written), [=](Reply& reply, const auto& result) {
            state->last_write = ReceiptOfWrite(result);
            success(reply);
          });
        });
}

// QUEUE.PUSH queue data [ID id] [DELAY ms] [PRIORITY n]
void QueuePush(Call& call) {
  PushOptions push;
  push.id = absl::StrCat(absl::Hex(RandomFromSystem(), absl::kZeroPad16));
  if (!ParseKeywords(call, 3,
                     {{"id", &push.id}, {"delay", &push.delay}, {"priority", &push.priority}}))
    return;
  if (push.id.empty()) return call.reply.Error("ERR the id is empty");
  WriteQueue(
      call, [&](const auto& queue) { return queue.Push(call[2], push); },
      [id = std::string(push.id)](Reply& reply) { reply.Bulk(id); });
}

void ReplyJob(Reply& reply, const Job& job) {
  reply.Map(5);
  reply.Field("id", job.id);
  reply.Field("token", std::to_string(job.token));
  reply.Field("data", job.data);
  reply.Field("attempt", job.attempt);
  reply.Field("error", job.error);
}

// QUEUE.POP queue [WAIT ms] [LEASE ms] [ATTEMPTS n]
void QueuePop(Call& call) {
  QueueOptions options;
  Duration wait;
  if (!ParseKeywords(
          call, 2,
          {{"wait", &wait}, {"lease", &options.lease}, {"attempts", &options.max_attempts}}))
    return;
  const std::optional<Queue> queue = QueueToWrite(call, options);
  if (!queue) return;
  AwaitTaking(call, queue->async().Pop(wait), absl::StatusCode::kNotFound, ReplyJob,
              [async = queue->async()](const Job& job) {
                async.Release(job).Then(nullptr).status().IgnoreError();
              });
}

// Parses the id and the token of a popped job from the arguments "queue id token".
std::optional<Job> ParseAttempt(Call& call) {
  Job job{.data = {}, .id = std::string(call[2])};
  if (!ParseArgument(call, 3, &job.token)) return std::nullopt;
  return job;
}

void QueueDone(Call& call) {
  const std::optional<Job> job = ParseAttempt(call);
  if (!job) return;
  WriteQueue(
      call, [&](const auto& queue) { return queue.Done(*job); }, &Reply::Ok);
}

// QUEUE.RETRY queue id token [DELAY ms] [ERROR text]
void QueueRetry(Call& call) {
  const std::optional<Job> job = ParseAttempt(call);
  RetryOptions retry;
  if (!job || !ParseKeywords(call, 4, {{"delay", &retry.delay}, {"error", &retry.error}})) return;
  WriteQueue(
      call, [&](const auto& queue) { return queue.Retry(*job, retry); }, &Reply::Ok);
}

void QueueRelease(Call& call) {
  const std::optional<Job> job = ParseAttempt(call);
  if (!job) return;
  WriteQueue(
      call, [&](const auto& queue) { return queue.Release(*job); }, &Reply::Ok);
}

// QUEUE.EXTEND queue id token lease
void QueueExtend(Call& call) {
  const std::optional<Job> job = ParseAttempt(call);
  QueueOptions options;
  if (!job || !ParseArgument(call, 4, &options.lease)) return;
  const std::optional<Queue> queue = QueueToWrite(call, options);
  if (!queue) return;
  Await(call, queue->async().Extend(*job), [](absl::StatusOr<Receipt> result) {
    return ReplyTo(std::move(result), [](Reply& reply, auto&) { reply.Ok(); });
  });
}

// Runs `write` on a worker thread, and replies with the count that it returns. This serves the rare
// writes that AsyncQueue does not offer.
void WriteOnWorker(Call& call, std::function<absl::StatusOr<uint64_t>(const Queue&)> write) {
  const std::optional<Queue> queue = QueueToWrite(call);
  if (!queue) return;
  call.session().Offload(call.reply, [queue, write] {
    return ReplyTo(write(*queue), [](Reply& reply, uint64_t count) {
      reply.Integer(static_cast<int64_t>(count));
    });
  });
}

void QueueCancel(Call& call) {
  WriteOnWorker(call, [id = std::string(call[2])](const Queue& queue) -> absl::StatusOr<uint64_t> {
    const absl::Status status = queue.Cancel(id);
    if (status.ok() || absl::IsNotFound(status)) return status.ok() ? 1 : 0;
    return status;
  });
}

// QUEUE.REDRIVE queue [ID id]
void QueueRedrive(Call& call) {
  std::string id;
  if (!ParseKeywords(call, 2, {{"id", &id}})) return;
  if (call.size() == 2) return WriteOnWorker(call, &Queue::RedriveAll);
  if (id.empty()) return call.reply.Error("ERR the id is empty");
  WriteOnWorker(call, [id](const Queue& queue) { return queue.Redrive(id); });
}

void QueueClearDead(Call& call) { WriteOnWorker(call, &Queue::ClearDeadLetters); }

// Reads this node's copy of the queue, honouring CLIENT FRESHNESS.
void ReadQueue(Call& call, std::function<WriteReply(const Queue&)> read) {
  Session& session = call.session();
  Node& node = *call.service().node();
  const Queue queue(node, call[1]);
  if (!session.state().freshness) return read(queue)(call.reply);
  session.Offload(call.reply, [&node, queue, read, freshness = *session.state().freshness,
                               timeout = session.options().write_timeout] {
    WriteReply write;
    const auto point = node.Read(
        freshness, [&] { write = read(queue); }, timeout);
    if (point.ok()) return write;
    return WriteReply([error = StaleError(point.status())](Reply& reply) { reply.Error(error); });
  });
}

void QueueStatusCommand(Call& call) {
  ReadQueue(call, [](const Queue& queue) {
    return ReplyTo(queue.status(), [](Reply& reply, const QueueStatus& jobs) {
      reply.Map(5);
      reply.Field("ready", jobs.ready);
      reply.Field("running", jobs.running);
      reply.Field("delayed", jobs.delayed);
      reply.Field("dead", jobs.dead);
      reply.Field("oldest-age", absl::ToInt64Milliseconds(jobs.oldest_age));
    });
  });
}

// QUEUE.DEAD queue [COUNT n] [SKIP n]
void QueueDead(Call& call) {
  uint64_t count = 100, skip = 0;
  if (!ParseKeywords(call, 2, {{"count", &count}, {"skip", &skip}})) return;
  ReadQueue(call, [count, skip](const Queue& queue) {
    return ReplyTo(queue.DeadLetters(count, skip), [](Reply& reply, const std::vector<Job>& jobs) {
      reply.Array(jobs.size());
      for (const Job& job : jobs) ReplyJob(reply, job);
    });
  });
}

}  // namespace

void AddQueueCommands(CommandTable& table) {
  constexpr KeySpec kName{1, 1, 1};
  constexpr uint32_t kAlone = kRecipeWrite | kNoMulti;
  table.Add("", {
                    {"queue.cancel", 3, kAlone, QueueCancel, kName},
                    {"queue.cleardead", 2, kAlone, QueueClearDead, kName},
                    {"queue.dead", -2, kRecipeRead | kNoMulti, QueueDead, kName},
                    {"queue.done", 4, kRecipeWrite, AllOrNothing<QueueDone>, kName},
                    {"queue.extend", 5, kAlone, QueueExtend, kName},
                    {"queue.pop", -2, kAlone | kBlocking, QueuePop, kName},
                    {"queue.push", -3, kRecipeWrite | kDenyOom, AllOrNothing<QueuePush>, kName},
                    {"queue.redrive", -2, kAlone, QueueRedrive, kName},
                    {"queue.release", 4, kRecipeWrite, AllOrNothing<QueueRelease>, kName},
                    {"queue.retry", -4, kRecipeWrite, AllOrNothing<QueueRetry>, kName},
                    {"queue.status", 2, kRecipeRead | kNoMulti, QueueStatusCommand, kName},
                });
}

}  // namespace vigil::redis
