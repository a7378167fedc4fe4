// The commands that change consumer groups, apart from XREADGROUP.
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/redis/types/stream/text.h"

namespace vigil::redis {
namespace {

// Parses the options of XGROUP CREATE or SETID. `make_stream` is null if MKSTREAM is not allowed.
bool ParseXGroupOptions(Call& call, GroupSeekOptions& options, bool* make_stream) {
  for (size_t i = 5; i < call.size(); ++i) {
    if (make_stream != nullptr && Is(call[i], "mkstream")) {
      *make_stream = true;
      continue;
    }
    if (i + 1 == call.size() || !Is(call[i], "entriesread"))
      return Reject(call, SubcommandError(call[0], call[1]));
    options.entries_read = call.Integer(++i);
    if (!options.entries_read) return false;
    if (options.entries_read < -1)
      return Reject(call, "ERR value for ENTRIESREAD must be positive or -1");
    if (options.entries_read == -1) options.entries_read.reset();
  }
  if (options.entries_read) {
    const auto info = StreamAt(call, 2).Info();
    if (info.ok() && std::cmp_greater(*options.entries_read, info->entries_added))
      options.entries_read = info->entries_added;
  }
  return true;
}

bool CheckXGroupKey(Call& call, bool make_stream = false) {
  const auto info = StreamAt(call, 2).Info();
  if (!call.Check(info)) return false;
  return info->exists || make_stream ||
         Reject(call,
                "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may "
                "want to use the MKSTREAM option to create an empty stream automatically.");
}

std::optional<ConsumerGroupHandle<>> FindXGroup(Call& call) {
  if (!CheckXGroupKey(call)) return std::nullopt;
  return FindConsumerGroup(call, StreamAt(call, 2), call[3], NoGroupError::kGroup);
}

void XGroupCreate(Call& call) {
  GroupSeekOptions options{.after = std::nullopt};
  bool make_stream = false;
  if (!ParseXGroupOptions(call, options, &make_stream) || !CheckXGroupKey(call, make_stream))
    return;
  if (call.size() > 8) return call.reply.Error(SubcommandError(call[0], call[1]));
  if (call[4] != "$" && !ParseStreamId(call, call[4], options.after.emplace())) return;
  const auto created = StreamAt(call, 2).Group(call[3]).Create(options);
  if (!call.Check(created)) return;
  if (!created->value) return call.reply.Error("BUSYGROUP Consumer Group name already exists");
  call.reply.Ok();
  call.Notify(EventClass::kStream, "xgroup-create", call[2]);
}

void XGroupSetId(Call& call) {
  GroupSeekOptions options{.after = std::nullopt};
  if (!ParseXGroupOptions(call, options, nullptr)) return;
  const auto group = FindXGroup(call);
  if (!group) return;
  if (call.size() > 7) return call.reply.Error(SubcommandError(call[0], call[1]));
  if (call[4].starts_with('(')) return call.reply.Error(kInvalidStreamIdError);
  if (call[4] != "$" && !ParseFirstId(call, 4, options.after.emplace())) return;
  if (!call.Check(group->Seek(options))) return;
  call.reply.Ok();
  call.Notify(EventClass::kStream, "xgroup-setid", call[2]);
}

void XGroupDestroy(Call& call) {
  if (!CheckXGroupKey(call)) return;
  if (ReplyCount(call, StreamAt(call, 2).Group(call[3]).Destroy()))
    call.Notify(EventClass::kStream, "xgroup-destroy", call[2]);
}

void XGroupCreateConsumer(Call& call) {
  const auto group = FindXGroup(call);
  if (!group) return;
  const NewConsumerNotifier notifier(call, *group);
  ReplyCount(call, group->AddConsumer(call[4]));
}

void XGroupDelConsumer(Call& call) {
  const auto group = FindXGroup(call);
  if (!group) return;
  const auto pending = group->RemoveConsumer(call[4]);
  if (!CheckUnlessMissing(call, pending)) return;
  call.reply.Integer(pending.ok() ? pending->value : 0);
  if (pending.ok()) call.Notify(EventClass::kStream, "xgroup-delconsumer", call[2]);
}

void XAck(Call& call) {
  const std::vector<StreamId> ids = LeadingStreamIds(call, 3);
  const auto group = StreamAt(call, 1).Group(call[2]);
  // As in Redis, an invalid id is an error only if the consumer group exists.
  if (3 + ids.size() < call.size()) {
    const auto exists = group.Exists();
    if (!call.Check(exists)) return;
    if (*exists) return call.reply.Error(kInvalidStreamIdError);
  }
  ReplyCount(call, group.Acknowledge(ids));
}

void ReplyClaimed(Reply& reply, const std::vector<StreamEntry>& entries, bool ids_only) {
  if (!ids_only) return ReplyStreamEntries(reply, entries);
  reply.Array(entries.size());
  for (const StreamEntry& entry : entries) reply.Bulk(entry.id.ToString());
}

bool ParseXClaimOptions(Call& call, size_t i, ClaimOptions& options) {
  const auto number = [&](std::string_view option) {
    return call.Integer(++i, Concat({"ERR Invalid ", option, " option argument for XCLAIM"}));
  };
  for (; i < call.size(); ++i) {
    const bool more = i + 1 < call.size();
    if (Is(call[i], "force")) {
      options.force = true;
    } else if (Is(call[i], "justid")) {
      options.ids_only = true;
    } else if (more && Is(call[i], "idle")) {
      const auto ms = number("IDLE");
      if (!ms) return false;
      options.delivered_at = call.data().now() - absl::Milliseconds(*ms);
    } else if (more && Is(call[i], "time")) {
      const auto ms = number("TIME");
      if (!ms) return false;
      options.delivered_at = absl::FromUnixMillis(*ms);
    } else if (more && Is(call[i], "retrycount")) {
      const auto count = number("RETRYCOUNT");
      if (!count) return false;
      options.deliveries = *count < 0 ? std::nullopt : count;
    } else if (more && Is(call[i], "lastid")) {
      if (!ParseStreamId(call, call[++i], options.last_delivered_id)) return false;
    } else {
      return Reject(call, Concat({"ERR Unrecognized XCLAIM option '", call[i], "'"}));
    }
  }
  return true;
}

void XClaim(Call& call) {
  const auto group = FindConsumerGroup(call, StreamAt(call, 1), call[2]);
  if (!group) return;
  const auto idle_ms = call.Integer(4, "ERR Invalid min-idle-time argument for XCLAIM");
  const std::vector<StreamId> ids = LeadingStreamIds(call, 5);
  ClaimOptions options;
  if (!idle_ms || !ParseXClaimOptions(call, 5 + ids.size(), options)) return;
  const NewConsumerNotifier notifier(call, *group);
  const auto claimed = group->Claim(call[3], absl::Milliseconds(*idle_ms), ids, options);
  if (!call.Check(claimed)) return;
  if (claimed->value.empty()) MarkConsumerSeen(*group, call[3]);
  ReplyClaimed(call.reply, claimed->value, options.ids_only);
}

void XAutoClaim(Call& call) {
  constexpr int64_t kCountMax = INT64_MAX / 16;  // The same limit as in Redis.
  const auto idle_ms = call.Integer(4, "ERR Invalid min-idle-time argument for XAUTOCLAIM");
  ClaimIdleOptions options;
  if (!idle_ms || !ParseFirstId(call, 5, options.cursor)) return;
  for (size_t i = 6; i < call.size(); ++i) {
    if (Is(call[i], "justid")) {
      options.ids_only = true;
    } else if (i + 1 < call.size() && Is(call[i], "count")) {
      const int64_t count = ParseInteger(call[++i]).value_or(0);
      if (count < 1 || count > kCountMax) return call.reply.Error("ERR COUNT must be > 0");
      options.count = static_cast<uint64_t>(count);
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  const auto group = FindConsumerGroup(call, StreamAt(call, 1), call[2]);
  if (!group) return;
  const NewConsumerNotifier notifier(call, *group);
  const auto claimed = group->ClaimIdle(call[3], absl::Milliseconds(*idle_ms), options);
  if (!call.Check(claimed)) return;
  if (claimed->value.entries.empty()) MarkConsumerSeen(*group, call[3]);
  call.reply.Array(3);
  call.reply.Bulk(claimed->value.cursor.ToString());
  ReplyClaimed(call.reply, claimed->value.entries, options.ids_only);
  call.reply.Array(claimed->value.removed.size());
  for (const StreamId id : claimed->value.removed) call.reply.Bulk(id.ToString());
}

}  // namespace

void AddStreamGroupCommands(CommandTable& table) {
  table.Add("stream", {
                          {"xack", -4, kWrite | kFast, XAck, kKey},
                          {"xautoclaim", -6, kWrite | kFast, XAutoClaim, kKey},
                          {"xclaim", -6, kWrite | kFast, XClaim, kKey},
                          {"xgroup|create", -5, kGrows, XGroupCreate, kSecondKey},
                          {"xgroup|createconsumer", 5, kGrows, XGroupCreateConsumer, kSecondKey},
                          {"xgroup|delconsumer", 5, kWrite, XGroupDelConsumer, kSecondKey},
                          {"xgroup|destroy", 4, kWrite, XGroupDestroy, kSecondKey},
                          {"xgroup|setid", -5, kWrite, XGroupSetId, kSecondKey},
                      });
}

}  // namespace vigil::redis
