// XREAD and XREADGROUP.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/redis/types/stream/text.h"

namespace vigil::redis {
namespace {

struct XReadArguments {
  uint64_t count = UINT64_MAX;
  std::optional<absl::Duration> block;
  std::optional<std::string_view> group;
  std::string_view consumer;
  bool keep_pending = true;
  size_t first_key = 0;
  size_t streams = 0;  // The number of keys. The same number of ids follows the keys.
};

constexpr char kXReadTooLargeError[] = "ERR the reply takes more than 512 MiB; use a smaller COUNT";

bool ParseXRead(Call& call, XReadArguments& read) {
  const auto allowed = [&](std::string_view option) {
    return call.command.has(kWrite) ||
           Reject(call,
                  Concat({"ERR The ", option,
                          " option is only supported by XREADGROUP. You called XREAD instead."}));
  };
  for (size_t i = 1; i < call.size(); ++i) {
    const size_t more = call.size() - i - 1;
    if (more >= 1 && Is(call[i], "block")) {
      read.block = ParseTimeoutMs(call, ++i);
      if (!read.block) return false;
    } else if (more >= 1 && Is(call[i], "count")) {
      if (!ParseStreamCount(call, ++i, read.count)) return false;
      if (read.count == 0) read.count = UINT64_MAX;
    } else if (more >= 2 && Is(call[i], "group")) {
      if (!allowed("GROUP")) return false;
      read.group = call[++i];
      read.consumer = call[++i];
    } else if (Is(call[i], "noack")) {
      if (!allowed("NOACK")) return false;
      read.keep_pending = false;
    } else if (more >= 1 && Is(call[i], "streams")) {
      read.first_key = i + 1;
      read.streams = more / 2;
      return more % 2 == 0 ||
             Reject(call, Concat({"ERR Unbalanced '", call.command.name,
                                  "' list of streams: for each stream key an ID",
                                  call.command.has(kWrite) ? " or '>'" : ", '+', or '$'",
                                  " must be specified."}));
    } else {
      break;
    }
  }
  return Reject(call, kSyntaxError);
}

// Builds the reply, which lists the streams that have entries to return. A command may name a key
// any number of times, so the reply needs a size limit.
class XReadReply {
 public:
  explicit XReadReply(Call& call) : call_(call) {}

  bool empty() const { return streams_ == 0; }
  bool full() const { return body_.size() > kBytesMax; }

  void Add(std::string_view key, const std::vector<StreamEntry>& entries) {
    Reply reply(body_, call_.reply.protocol());
    if (reply.protocol() == 2) reply.Array(2);
    reply.Bulk(key);
    ReplyStreamEntries(reply, entries);
    ++streams_;
  }
  void Send() const {
    Reply& reply = call_.reply;
    if (empty()) return reply.NullArray();
    if (reply.protocol() == 2) {
      reply.Array(streams_);
    } else {
      reply.Map(streams_);
    }
    reply.Raw(body_);
  }

 private:
  static constexpr size_t kBytesMax = 512 << 20;

  Call& call_;
  std::string body_;
  size_t streams_ = 0;
};

void XRead(Call& call) {
  XReadArguments read;
  if (!ParseXRead(call, read)) return;
  XReadReply reply(call);
  // The arguments for a retry after blocking. "$" and "+" are replaced by the stream's current last
  // id.
  std::vector<std::string> again;
  for (size_t i = read.first_key; i < read.first_key + read.streams; ++i) {
    const auto stream = StreamAt(call, i);
    const std::string_view word = call[i + read.streams];
    if (const std::optional<StreamId> after = StreamIdOf(word)) {
      const auto entries = stream.Read(*after, {.count = read.count});
      if (!call.Check(entries)) return;
      if (!entries->empty()) reply.Add(call[i], *entries);
      if (reply.full()) return call.reply.Error(kXReadTooLargeError);
      continue;
    }
    const auto info = stream.Info();
    if (!call.Check(info)) return;
    if (word == ">")
      return call.reply.Error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    if (word == "+") {
      const auto last = stream.Range({.count = 1, .reverse = true});
      if (!call.Check(last)) return;
      if (!last->empty()) reply.Add(call[i], *last);
      if (reply.full()) return call.reply.Error(kXReadTooLargeError);
    } else if (word != "$") {
      return call.reply.Error(kInvalidStreamIdError);
    }
    if (again.empty()) again.assign(call.arguments.begin(), call.arguments.end());
    again[i + read.streams] = info->last_id.ToString();
  }
  reply.Send();
  if (reply.empty() && read.block) call.Block(*read.block, std::move(again));
}

// Parses an id argument of XREADGROUP. As in Redis, ">" is represented by the highest possible id.
bool ParseXReadGroupId(Call& call, std::string_view word, StreamId& id) {
  if (word == "$" || word == "+")
    return Reject(
        call,
        Concat(
            {"ERR The ", word,
             " ID is meaningless in the context of XREADGROUP: you want to read the history of "
             "this consumer by specifying a proper ID, or use the > ID to get new messages. The ",
             word, " ID would just return an empty result set."}));
  id = StreamId::Max();
  return word == ">" || ParseStreamId(call, word, id);
}

void XReadGroup(Call& call) {
  XReadArguments read;
  if (!ParseXRead(call, read)) return;
  if (!read.group) return call.reply.Error("ERR Missing GROUP option for XREADGROUP");
  std::vector<std::pair<StreamHandle<>, StreamId>> sources;
  for (size_t i = read.first_key; i < read.first_key + read.streams; ++i) {
    auto& [stream, after] = sources.emplace_back(StreamAt(call, i), StreamId{});
    if (!FindConsumerGroup(call, stream, *read.group, NoGroupError::kInRead) ||
        !ParseXReadGroupId(call, call[i + read.streams], after))
      return;
  }
  XReadReply reply(call);
  for (const auto& [stream, after] : sources) {
    const auto group = stream.Group(*read.group);
    const NewConsumerNotifier notifier(call, group);
    const bool history = after != StreamId::Max();
    const auto entries = history ? group.ReadPending(read.consumer, {after, read.count})
                                 : group.Read(read.consumer, {read.count, read.keep_pending});
    if (entries.ok() && (history || !entries->value.empty())) {
      reply.Add(stream.key().name, entries->value);
    } else if (entries.ok()) {
      MarkConsumerSeen(group, read.consumer);
    }
    if (entries.ok() && !reply.full()) continue;
    const std::string error = entries.ok() ? kXReadTooLargeError : ErrorOf(entries.status());
    // Roll back the reads done so far, so that entries that the client does not get do not count as
    // delivered.
    if (!reply.empty()) call.Abort(error);
    return call.reply.Error(error);
  }
  reply.Send();
  if (reply.empty() && read.block) call.Block(*read.block);
}

}  // namespace

void AddStreamReadCommands(CommandTable& table) {
  constexpr KeySpec kKeys = KeySpec::Streams();
  table.Add("stream", {
                          {"xread", -4, kReadOnly | kBlocking, XRead, kKeys},
                          {"xreadgroup", -7, kWrite | kBlocking, XReadGroup, kKeys},
                      });
}

}  // namespace vigil::redis
