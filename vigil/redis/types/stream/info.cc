// XINFO and XPENDING.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/groups.h"
#include "vigil/redis/types/stream/text.h"

namespace vigil::redis {
namespace {

int64_t IdleMsSince(Call& call, absl::Time then) {
  return std::max<int64_t>(absl::ToInt64Milliseconds(call.data().now() - then), 0);
}

// Builds a reply from several reads. If any read fails, its error replaces the whole reply.
class XInfoReply {
 public:
  explicit XInfoReply(Call& call) : reply(call.reply), call_(call), begin_(reply.size()) {}
  ~XInfoReply() {
    if (!status_.ok()) reply.Truncate(begin_);
    call_.Check(status_);
  }

  template <typename T>
  T ValueOf(absl::StatusOr<T> result) {
    status_.Update(result.status());
    return std::move(result).value_or(T{});
  }
  // Like ValueOf(), but also writes the header of an array with one element for each item in
  // `result`.
  template <typename T>
  std::vector<T> ArrayOf(absl::StatusOr<std::vector<T>> result) {
    reply.Array(result.ok() ? result->size() : 0);
    return ValueOf(std::move(result));
  }

  Reply& reply;

 private:
  Call& call_;
  const size_t begin_;
  absl::Status status_;
};

std::optional<StreamInfo> FindXInfoStream(Call& call, const StreamHandle<>& stream) {
  const auto info = stream.Info();
  if (call.Check(info) && (info->exists || Reject(call, "ERR no such key"))) return *info;
  return std::nullopt;
}

void AddGroupProgress(Reply& reply, const ConsumerGroupInfo& group) {
  reply.Field("last-delivered-id", group.last_delivered_id.ToString());
  reply.Field("entries-read", group.entries_read);
  reply.Field("lag", group.lag);
}

void AddPendingEntries(XInfoReply& out, const ConsumerGroupHandle<>& group, uint64_t total,
                       const PendingRange& range) {
  out.reply.Field("pel-count", total);
  out.reply.Bulk("pending");
  for (const PendingStreamEntry& entry : out.ArrayOf(group.Pending(range))) {
    out.reply.Array(range.consumer ? 3 : 4);
    out.reply.Bulk(entry.id.ToString());
    if (!range.consumer) out.reply.Bulk(entry.consumer);
    out.reply.Integer(absl::ToUnixMillis(entry.delivered_at));
    out.reply.Integer(entry.deliveries);
  }
}

void AddFullStream(XInfoReply& out, const StreamHandle<>& stream, uint64_t count) {
  out.reply.Bulk("entries");
  ReplyStreamEntries(out.reply, out.ValueOf(stream.Range({.count = count})));
  out.reply.Bulk("groups");
  for (const ConsumerGroupInfo& info : out.ArrayOf(stream.Groups())) {
    const auto group = stream.Group(info.name);
    out.reply.Map(7);
    out.reply.Field("name", info.name);
    AddGroupProgress(out.reply, info);
    AddPendingEntries(out, group, info.pending, {.count = count});
    out.reply.Bulk("consumers");
    for (const ConsumerInfo& consumer : out.ArrayOf(group.Consumers())) {
      out.reply.Map(5);
      out.reply.Field("name", consumer.name);
      out.reply.Field("seen-time", absl::ToUnixMillis(consumer.seen_at));
      out.reply.Field("active-time",
                      consumer.active_at ? absl::ToUnixMillis(*consumer.active_at) : -1);
      AddPendingEntries(out, group, consumer.pending, {.count = count, .consumer = consumer.name});
    }
  }
}

void XInfoStream(Call& call) {
  const auto stream = StreamAt(call, 2);
  const auto info = FindXInfoStream(call, stream);
  if (!info) return;
  const bool full = call.size() > 3 && Is(call[3], "full");
  uint64_t count = 10;
  if (full && call.size() == 6 && Is(call[4], "count")) {
    const auto given = call.Integer(5);
    if (!given) return;
    if (*given >= 0) count = *given == 0 ? INT64_MAX : *given;
  } else if (call.size() != (full ? 4 : 3)) {
    return call.reply.Error(SubcommandError(call[0], call[1]));
  }
  // Estimate radix-tree-keys and radix-tree-nodes at 100 entries per node. Vigil has no radix tree,
  // but clients expect both fields.
  const uint64_t radix_keys = (info->size + 99) / 100;
  XInfoReply out(call);
  out.reply.Map(full ? 9 : 10);
  out.reply.Field("length", info->size);
  out.reply.Field("radix-tree-keys", radix_keys);
  out.reply.Field("radix-tree-nodes", radix_keys + 1);
  out.reply.Field("last-generated-id", info->last_id.ToString());
  out.reply.Field("max-deleted-entry-id", info->max_deleted_id.ToString());
  out.reply.Field("entries-added", info->entries_added);
  out.reply.Field("recorded-first-entry-id", info->first_id.ToString());
  if (full) return AddFullStream(out, stream, count);
  out.reply.Field("groups", info->groups);
  for (const bool last : {false, true}) {
    out.reply.Bulk(last ? "last-entry" : "first-entry");
    const auto end = out.ValueOf(stream.Range({.count = 1, .reverse = last}));
    if (end.empty()) {
      out.reply.Null();
    } else {
      ReplyStreamEntry(out.reply, end[0]);
    }
  }
}

void XInfoGroups(Call& call) {
  const auto stream = StreamAt(call, 2);
  if (!FindXInfoStream(call, stream)) return;
  XInfoReply out(call);
  for (const ConsumerGroupInfo& group : out.ArrayOf(stream.Groups())) {
    out.reply.Map(6);
    out.reply.Field("name", group.name);
    out.reply.Field("consumers", group.consumers);
    out.reply.Field("pending", group.pending);
    AddGroupProgress(out.reply, group);
  }
}

void XInfoConsumers(Call& call) {
  const auto stream = StreamAt(call, 2);
  if (!FindXInfoStream(call, stream)) return;
  const auto group = FindConsumerGroup(call, stream, call[3], NoGroupError::kGroup);
  if (!group) return;
  XInfoReply out(call);
  for (const ConsumerInfo& consumer : out.ArrayOf(group->Consumers())) {
    out.reply.Map(4);
    out.reply.Field("name", consumer.name);
    out.reply.Field("pending", consumer.pending);
    out.reply.Field("idle", IdleMsSince(call, consumer.seen_at));
    out.reply.Field("inactive", consumer.active_at ? IdleMsSince(call, *consumer.active_at) : -1);
  }
}

bool ParsePendingRange(Call& call, PendingRange& range) {
  if (call.size() < 6 || call.size() > 9) return Reject(call, kSyntaxError);
  size_t i = 3;
  if (Is(call[i], "idle")) {
    const auto ms = call.Integer(i + 1);
    if (!ms) return false;
    if (call.size() < 8) return Reject(call, kSyntaxError);
    range.min_idle = absl::Milliseconds(*ms);
    i += 2;
  }
  if (i + 3 < call.size()) range.consumer = call[i + 3];
  return ParseStreamCount(call, i + 2, range.count) && ParseFirstId(call, i, range.first) &&
         ParseLastId(call, i + 1, range.last);
}

void AddPendingSummary(XInfoReply& out, const ConsumerGroupHandle<>& group) {
  const ConsumerGroupInfo info = out.ValueOf(group.Info());
  out.reply.Array(4);
  out.reply.Integer(info.pending);
  for (const StreamId id : {info.first_pending_id, info.last_pending_id}) {
    if (info.pending == 0) {
      out.reply.Null();
    } else {
      out.reply.Bulk(id.ToString());
    }
  }
  if (info.pending == 0) return out.reply.NullArray();
  std::vector<ConsumerInfo> consumers = out.ValueOf(group.Consumers());
  std::erase_if(consumers, [](const auto& each) { return each.pending == 0; });
  out.reply.Array(consumers.size());
  for (const ConsumerInfo& consumer : consumers)
    out.reply.Bulks({consumer.name, std::to_string(consumer.pending)});
}

void XPending(Call& call) {
  const bool summary = call.size() == 3;
  PendingRange range;
  if (!summary && !ParsePendingRange(call, range)) return;
  const auto group = FindConsumerGroup(call, StreamAt(call, 1), call[2]);
  if (!group) return;
  XInfoReply out(call);
  if (summary) return AddPendingSummary(out, *group);
  for (const PendingStreamEntry& entry : out.ArrayOf(group->Pending(range))) {
    out.reply.Array(4);
    out.reply.Bulk(entry.id.ToString());
    out.reply.Bulk(entry.consumer);
    out.reply.Integer(IdleMsSince(call, entry.delivered_at));
    out.reply.Integer(entry.deliveries);
  }
}

}  // namespace

void AddStreamInfoCommands(CommandTable& table) {
  table.Add("stream", {
                          {"xinfo|consumers", 4, kReadOnly, XInfoConsumers, kSecondKey},
                          {"xinfo|groups", 3, kReadOnly, XInfoGroups, kSecondKey},
                          {"xinfo|stream", -3, kReadOnly, XInfoStream, kSecondKey},
                          {"xpending", -3, kReadOnly, XPending, kKey},
                      });
}

}  // namespace vigil::redis
