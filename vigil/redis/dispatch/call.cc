#include "vigil/redis/dispatch/call.h"

#include "absl/strings/ascii.h"
#include "vigil/internal/hooks.h"
#include "vigil/reason.h"
#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

std::string ErrorOf(const absl::Status& status) {
  const std::string message(status.message());
  switch (ReasonOf(status)) {
    case Reason::kNotMaster:
    case Reason::kExternalReplica:
      return std::string(kReadOnlyError);
    case Reason::kReadOnly:
      return std::string(kReadOnlyScriptError);
    case Reason::kNoReplicas:
    case Reason::kNoQuorum:
      return "NOREPLICAS Not enough good replicas to write.";
    case Reason::kLoading:
      return "LOADING Redis is loading the dataset in memory";
    case Reason::kOutOfMemory:
      return std::string(kOutOfMemoryError);
    case Reason::kBackPressure:
      return "TRYAGAIN " + message;
    case Reason::kNotAnInteger:
      return std::string(kNotAnIntegerError);
    case Reason::kNotAFloat:
      return "ERR value is not a valid float";
    case Reason::kWrongType:
      return std::string(kWrongTypeError);
    case Reason::kStale:
    case Reason::kTooLarge:
    case Reason::kWrongSecret:
    case Reason::kNone:
      break;
  }
  if (absl::IsDeadlineExceeded(status)) return "TIMEOUT " + message;
  if (absl::IsUnavailable(status)) return "TRYAGAIN " + message;
  if (absl::IsInternal(status)) return "MISCONF " + message;
  return "ERR " + message;
}

std::string StaleError(const absl::Status& status) {
  return "STALE " + std::string(status.message());
}

std::string WrongArityError(std::string_view command) {
  return Concat({"ERR wrong number of arguments for '", command, "' command"});
}

std::string SubcommandError(std::string_view command, std::string_view subcommand) {
  return Concat({"ERR unknown subcommand or wrong number of arguments for '", subcommand, "'. Try ",
                 absl::AsciiStrToUpper(std::string(command)), " HELP."});
}

void Call::Run() {
  if (command.has(kDenyOom) && context_.data != nullptr && OverMemoryLimit(data()))
    return Abort(std::string(kOutOfMemoryError));
  RunAdmitted();
}

void Call::RunAdmitted() {
  if (context_.no_touch && command.is_data()) SetReadsTouch(data(), command.name == "touch");
  if (command.has(kWrite) && Wants(EventClass::kNew) && command.is_data()) {
    absent_.clear();
    command.ForEachKey(arguments, [&](std::string_view key) {
      if (!data().Exists(key, {database()})) absent_.insert(key);
    });
  }
  command.run(*this);
  // When a command reads a value that the same transaction has written, the transaction makes a
  // temporary copy of the value. Free these copies now, or they would pile up during an EXEC or a
  // script.
  if (context_.data != nullptr) ReleaseViews(data());
}

bool Call::Wants(EventClass type) const {
  return service().wants_events() && WantsEvents(service().options()->notify_keyspace_events, type);
}

std::optional<int64_t> Call::Integer(size_t i, std::string_view error) {
  const std::optional<int64_t> value = ParseInteger(arguments[i]);
  if (!value) reply.Error(error);
  return value;
}

std::optional<int> Call::Database(size_t i) {
  const std::optional<int64_t> number = Integer(i);
  if (!number) return std::nullopt;
  if (*number >= 0 && *number < service().limits().databases) return static_cast<int>(*number);
  reply.Error(*number == static_cast<int32_t>(*number)
                  ? "ERR DB index is out of range"
                  : "ERR value is out of range, value must between -2147483648 and 2147483647");
  return std::nullopt;
}

std::optional<ValueView> Call::Get(std::string_view key) {
  std::optional<ValueView> value = data().Find(key, {database()});
  OnLookup(key, value.has_value());
  return value;
}

std::optional<KeyInfo> Call::Inspect(std::string_view key) {
  std::optional<KeyInfo> info = data().Inspect(key, {database()});
  OnLookup(key, info.has_value());
  return info;
}

void Call::OnLookup(std::string_view key, bool hit) {
  if (!command.has(kReadOnly)) return;
  if (context_.tracker != 0) service().tracking().Remember(context_.tracker, key);
  service().statistics().Add(hit ? Counter::kKeyspaceHits : Counter::kKeyspaceMisses);
  if (hit || !Wants(EventClass::kMiss)) return;
  // Publish "keymiss" only to this port's subscribers, because a read writes no log record that
  // could carry the event to other nodes.
  ForEachMessage(EncodeEvent(EventClass::kMiss, "keymiss", database(), key),
                 service().options()->notify_keyspace_events,
                 [&](std::string_view channel, std::string_view message) {
                   PublishLocally(channel, message).IgnoreError();
                 });
}

void Call::Notify(EventClass type, std::string_view event, std::string_view key, int database) {
  if (type == EventClass::kNew ? !Wants(type) : !service().wants_events()) return;
  if ((IsOfDataType(type) || event == "expire") && absent_.erase(key) != 0)
    Notify(EventClass::kNew, "new", key, database);
  // Ignore a failure, which means that the transaction's log record is full. The write then takes
  // effect without its notification.
  Publish(kEventChannel, EncodeEvent(type, event, database, key)).IgnoreError();
}

absl::Status Call::PublishLocally(std::string_view channel, std::string_view message) {
  // Limit the total size of the messages that a transaction publishes only to this node's
  // subscribers. Replicated messages are limited in a similar way by the size of a log record.
  size_t& bytes = context_.effects.local_message_bytes;
  bytes += 2 * sizeof(std::string) + channel.size() + message.size();
  if (bytes > 2 * service().limits().max_value_bytes + (128 << 10))
    return absl::InvalidArgumentError("the messages of one transaction are too large");
  context_.effects.local_messages.emplace_back(channel, message);
  return absl::OkStatus();
}

absl::Status Call::Publish(std::string_view channel, std::string_view message) {
  if (!context_.refusal.ok()) return PublishLocally(channel, message);
  context_.effects.published = true;
  return data().Publish(channel, message).status();
}

bool Call::MayRun(const RedisCommand& other, Arguments words, bool reads_any_key) const {
  return !context_.user || !CheckRights(*context_.user, other, words, reads_any_key);
}

void Call::Deny(const acl::Denial& denial, Reply& out) {
  // Record only the first few denials for ACL LOG, because a script can cause any number of them.
  constexpr size_t kLoggedMax = 16;
  auto& denials = context_.effects.denials;
  if (denials.size() < kLoggedMax)
    denials.emplace_back(denial.reason, denial.object.substr(0, LoggedDenial::kNameBytesMax));
  out.Error("ERR ACL failure in script: " + DenialText(denial, *context_.user));
}

bool Call::AbortToShowNode() {
  if (context_.shown || context_.forwarded || !context_.effects.repeatable) return false;
  Abort(std::string(kNodeNotShownError));
  context_.effects.needs_shown = true;
  return true;
}

void Call::RunNested(const RedisCommand& nested, Arguments words, Reply& out) {
  if (nested.has(kNoScript) || !(nested.is_data() || nested.has(kPure | kShowsNode)))
    return out.Error("ERR This Redis command is not allowed from script");
  if (context_.user) {
    if (const auto denial = CheckRights(*context_.user, nested, words)) return Deny(*denial, out);
  }
  if (command.has(kReadOnly) && nested.has(kWrite | kMayWrite))
    return out.Error(kReadOnlyScriptError);
  if (nested.has(kWrite) && !context_.refusal.ok()) return out.Error(ErrorOf(context_.refusal));
  if (nested.has(kShowsNode) && context_.shown == nullptr) {
    AbortToShowNode();
    return out.Error(kNodeNotShownError);
  }
  const size_t begin = out.size();
  Stopwatch stopwatch;
  Call(context_, nested, words, out).RunAdmitted();
  service().statistics().AddCall(nested, stopwatch.Lap(), out.Since(begin).starts_with('-'));
  // Buffer the command's line for MONITOR, up to a total size at which the MONITOR clients would be
  // disconnected anyway.
  constexpr size_t kMonitorBytesMax = 64 << 20;
  std::string& lines = context_.effects.monitor_lines;
  if (service().clients().monitored() && lines.size() < kMonitorBytesMax)
    lines += MonitorLine(database(), "lua", nested, words);
}

}  // namespace vigil::redis
