// The rules of consumer groups. Every rule except "stream.groups" takes the name of the group
// before the arguments listed below. For the encoding of ids and entries, see entry_rules.cc.
#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/types/stream/consumer_group.h"
#include "engine/types/stream/stream.h"

namespace vigil::engine {
namespace {

using PendingEntry = ConsumerGroup::Pending;

enum class IfNoGroup { kFail, kReturnZero };

// Adapts `kRun` to a rule that runs on the named group of each key, with the same arguments.
template <void (*kRun)(Invocation&, ConsumerGroup&), IfNoGroup kOtherwise = IfNoGroup::kFail>
void OnGroup(Invocation& op) {
  const std::string_view name = op.in.String();
  const TupleReader arguments = op.in;
  for (size_t i = 0; i < op.key_count() && !op.out.full(); ++i) {
    auto stream = Stream::Open(op, i);
    if (!stream) return;
    ConsumerGroup group(*stream, name);
    if (!group.exists()) {
      if (kOtherwise == IfNoGroup::kReturnZero) return op.out.Add(0);
      return op.Fail(absl::NotFoundError("no such key or consumer group"));
    }
    op.in = arguments;
    kRun(op, group);
    group.Save();
  }
}

// Returns true if the entry was delivered at least `idle_ms_min` ago. A minimum of 0 always
// matches, even if the delivery seems to lie in the future after a failover.
bool IsIdle(const PendingEntry& pending, int64_t idle_ms_min, WallTime now) {
  return idle_ms_min <= 0 || pending.delivered_at.ms <= now.ms - idle_ms_min;
}

// --- Groups and consumers

// Sets the group's cursor. Arguments: optional id (by default the stream's last id), optional
// entries_read. Result: the id that was set.
void GroupSeek(Invocation& op, ConsumerGroup& group) {
  group.last_id = op.in.More() ? EntryId::Read(op.in) : group.stream().last_id;
  group.entries_read.reset();
  if (op.in.More()) group.entries_read = op.in.Unsigned();
  group.last_id.WriteTo(op.out);
}

// Arguments: those of GroupSeek. Result: whether the group is new, and if so its last id.
void GroupCreate(Invocation& op, Stream& stream) {
  ConsumerGroup group(stream, op.in.String());
  op.out.Add(!group.exists());
  if (group.exists()) return;
  group.Create();
  GroupSeek(op, group);
  group.Save();
}

// Result: whether the group existed.
void GroupDestroy(Invocation& op, ConsumerGroup& group) {
  group.Destroy();
  op.out.Add(true);
}

// Arguments: consumer. Result: whether the consumer is new.
void GroupAddConsumer(Invocation& op, ConsumerGroup& group) {
  const std::string_view name = op.in.String();
  const bool is_new = !group.FindConsumer(name);
  if (is_new) group.MarkSeen(name, op.now());
  op.out.Add(is_new);
}

// Recreates a consumer from imported data. Its pending entries need not be in the stream.
// Arguments: consumer, time last seen, optional time last active, list of pending (id, delivery
// time, delivery count). Result: true.
void GroupRestoreConsumer(Invocation& op, ConsumerGroup& group) {
  const auto read_time = [&] {
    return WallTime{std::max<int64_t>(0, std::min(op.in.Integer(), op.now().ms))};
  };
  const std::string_view name = op.in.String();
  const WallTime seen_at = read_time();
  const uint64_t consumer =
      group.MarkSeen(name, seen_at, op.in.More() ? std::optional(read_time()) : std::nullopt);
  while (op.in.More())
    group.PutPending({EntryId::Read(op.in), consumer, read_time(), op.in.Unsigned()});
  op.out.Add(true);
}

// Arguments: consumer. Result: the number of its pending entries, if the consumer existed.
void GroupRemoveConsumer(Invocation& op, ConsumerGroup& group) {
  const auto consumer = group.FindConsumer(op.in.String());
  op.out.Add(consumer.has_value());
  if (!consumer) return;
  op.out.Add(group.CountPending(consumer->number));
  group.EraseConsumer(*consumer);
}

// --- Deliveries

// The consumer of a read or a claim. It is created, or marked as seen, only when it gets an entry.
// Otherwise reads that find nothing would fill the log, and wake all waiters on the key.
class Recipient {
 public:
  // Reads the consumer's name from the arguments.
  Recipient(Invocation& op, ConsumerGroup& group)
      : group_(group), name_(op.in.String()), now_(op.now()) {}

  uint64_t Number() {
    if (number_ == 0) number_ = group_.MarkSeen(name_, now_, /*active_at=*/now_);
    return number_;
  }

 private:
  ConsumerGroup& group_;
  const std::string_view name_;
  const WallTime now_;
  uint64_t number_ = 0;
};

// Arguments: consumer, whether to return keys, count, whether the entries become pending.
// Result: list of new entries, each preceded by its key if requested. The list has no end marker,
// so without entries the result is empty, and a blocking caller waits.
void GroupRead(Invocation& op, ConsumerGroup& group) {
  Recipient recipient(op, group);
  const bool with_keys = op.in.Bool();
  const uint64_t count = op.in.Unsigned();
  const bool keep_pending = op.in.Bool();
  // Refuse a count of 0. Such a read would wait in vain, and block the consumers queued behind it.
  if (count == 0) return op.Fail(absl::InvalidArgumentError("count is 0; allowed: at least 1"));
  const Stream& stream = group.stream();
  stream.VisitAfter(group.last_id, count, [&](const Element& entry) {
    const uint64_t consumer = recipient.Number();
    group.Advance(EntryId::OfKey(entry.key));
    if (keep_pending) group.PutPending({group.last_id, consumer, op.now()});
    if (with_keys) {
      op.out.Item(stream.key());
    } else {
      op.out.Item();
    }
    return stream.WriteEntry(entry, op.out);
  });
}

// Arguments: consumer, id, count. Result: list of the consumer's pending entries after that id.
// Entries that were removed from the stream have no fields.
void GroupReadPending(Invocation& op, ConsumerGroup& group) {
  // seen_at is updated at most this often, so that a polling consumer causes few writes.
  constexpr int64_t kSeenResolutionMs = 1000;
  const std::string_view name = op.in.String();
  const EntryId after = EntryId::Read(op.in);
  uint64_t count = op.in.Unsigned();
  const auto known = group.FindConsumer(name);
  const uint64_t consumer = known && known->seen_at.ms > op.now().ms - kSeenResolutionMs
                                ? known->number
                                : group.MarkSeen(name, op.now());
  group.EditPending(consumer, after, [&](const PendingEntry& pending) {
    if (pending.id == after) return true;
    if (count-- == 0) return false;
    const std::string key = pending.id.Key();
    const auto fields = group.stream().entries().Find(key);
    if (fields) group.PutPending({pending.id, consumer, op.now(), pending.deliveries + 1});
    op.out.Item();
    return group.stream().WriteEntry({key, fields.value_or("")}, op.out);
  });
  op.out.End();
}

// Arguments: list of ids. Result: how many of them were pending.
void GroupAcknowledge(Invocation& op, ConsumerGroup& group) {
  uint64_t count = 0;
  while (op.in.More()) count += group.ErasePending(EntryId::Read(op.in));
  op.out.Add(count);
}

// Gives pending entries to a consumer, and writes them as the items of a list.
struct Claimant {
  enum class Outcome { kClaimed, kNotIdle, kRemoved };

  // Claims the entry if it has been idle long enough. An entry without an owner counts as idle.
  Outcome Claim(const PendingEntry& pending) {
    const std::string key = pending.id.Key();
    const auto fields = group.stream().entries().Find(key);
    if (!fields) {
      group.ErasePending(pending.id);
      return Outcome::kRemoved;
    }
    if (pending.consumer != ConsumerGroup::kAnyone && !IsIdle(pending, idle_ms_min, op.now()))
      return Outcome::kNotIdle;
    group.PutPending({pending.id, recipient.Number(), delivered_at,
                      deliveries.value_or(pending.deliveries + !ids_only)});
    op.out.Item();
    group.stream().WriteEntry({key, ids_only ? "" : *fields}, op.out);
    return Outcome::kClaimed;
  }

  Invocation& op;
  ConsumerGroup& group;
  Recipient recipient;
  int64_t idle_ms_min;
  bool ids_only;
  WallTime delivered_at;
  std::optional<uint64_t> deliveries = {};
};

// Reads three arguments: consumer, minimum idle time, whether to return only ids.
Claimant ReadClaimant(Invocation& op, ConsumerGroup& group) {
  return {op, group, {op, group}, op.in.Integer(), op.in.Bool(), op.now()};
}

// Arguments: those of ReadClaimant, delivery time, optional delivery count, force, a lower bound
// for the group's last id, list of ids. Result: list of claimed entries.
void GroupClaim(Invocation& op, ConsumerGroup& group) {
  Claimant claimant = ReadClaimant(op, group);
  if (const WallTime at{op.in.Integer()}; at.ms >= 0 && at < op.now()) claimant.delivered_at = at;
  if (op.in.More()) claimant.deliveries = op.in.Unsigned();
  const bool force = op.in.Bool();
  group.last_id = std::max(group.last_id, EntryId::Read(op.in));
  while (op.in.More() && !op.out.full()) {
    const EntryId id = EntryId::Read(op.in);
    const auto pending = group.FindPending(id);
    if (pending || force) claimant.Claim(pending.value_or(PendingEntry{id}));
  }
  op.out.End();
}

// Arguments: those of ReadClaimant, cursor, count.
// Result: list of claimed entries, list of ids that are no longer in the stream, next cursor.
void GroupClaimIdle(Invocation& op, ConsumerGroup& group) {
  constexpr uint64_t kAttemptsPerEntry = 10;  // as in Redis
  Claimant claimant = ReadClaimant(op, group);
  const EntryId cursor = EntryId::Read(op.in);
  uint64_t count = std::min(op.in.Unsigned(), UINT64_MAX / kAttemptsPerEntry);
  uint64_t attempts = count * kAttemptsPerEntry;
  std::vector<EntryId> removed;
  EntryId next;
  group.EditPending(ConsumerGroup::kAnyone, cursor, [&](PendingEntry pending) {
    if (count == 0 || attempts-- == 0) {
      next = pending.id;
      return false;
    }
    const Claimant::Outcome outcome = claimant.Claim(pending);
    if (outcome == Claimant::Outcome::kRemoved) removed.push_back(pending.id);
    if (outcome != Claimant::Outcome::kNotIdle) --count;
    return !op.out.full();
  });
  op.out.End();
  for (const EntryId id : removed) op.out.Item(id.ms, id.sequence);
  op.out.End();
  next.WriteTo(op.out);
}

// --- Inspection

// Result: whether the group exists.
void GroupExists(Invocation& op, ConsumerGroup&) { op.out.Add(true); }

// Result: name, number of consumers, number of pending entries, optional entries_read, lag, last
// id, lowest and highest pending id.
void GroupInfo(Invocation& op, ConsumerGroup& group) {
  const uint64_t pending = group.CountPending(ConsumerGroup::kAnyone);
  op.out.Add(group.name(), group.CountConsumers(), pending, group.entries_read, group.Lag());
  group.last_id.WriteTo(op.out);
  for (const uint64_t rank : {uint64_t{0}, pending - 1})
    (pending == 0 ? EntryId{} : group.PendingIdAt(rank)).WriteTo(op.out);
}

// Result: a list with the result of GroupInfo for each group.
void StreamGroups(Invocation& op, Stream& stream) {
  ConsumerGroup::ForEachIn(stream, [&](ConsumerGroup group) {
    op.out.Item();
    GroupInfo(op, group);
  });
  op.out.End();
}

// Result: list of (name, number of pending entries, time last seen, optional time last active).
void GroupConsumers(Invocation& op, ConsumerGroup& group) {
  group.ForEachConsumer([&](const ConsumerGroup::Consumer& each) {
    op.out.Item(each.name, group.CountPending(each.number), each.seen_at.ms,
                each.active_at.has_value());
    if (each.active_at) op.out.Add(each.active_at->ms);
  });
  op.out.End();
}

// Arguments: first id, last id, count, minimum idle time, optional consumer.
// Result: list of (id, consumer, delivery time, delivery count).
void GroupPending(Invocation& op, ConsumerGroup& group) {
  const EntryId first = EntryId::Read(op.in);
  const EntryId last = EntryId::Read(op.in);
  uint64_t count = op.in.Unsigned();
  const int64_t idle_ms_min = op.in.Integer();
  uint64_t owner = ConsumerGroup::kAnyone;
  if (op.in.More()) {
    const auto consumer = group.FindConsumer(op.in.String());
    if (!consumer) return op.out.End();
    owner = consumer->number;
  }
  group.VisitPending(owner, first, [&](const PendingEntry& each) {
    if (count == 0 || each.id > last) return false;
    if (!IsIdle(each, idle_ms_min, op.now())) return true;
    --count;
    op.out.Item(each.id.ms, each.id.sequence, group.NameOf(each.consumer), each.delivered_at.ms,
                each.deliveries);
    return !op.out.full();
  });
  op.out.End();
}

constexpr Rule kConsumerGroupRules[] = {
    {"group.create", "s(ii)(i)", Rule::kWrites, OnStream<GroupCreate>},
    {"group.seek", "s(ii)(i)", Rule::kWrites, OnGroup<GroupSeek>},
    {"group.destroy", "s", Rule::kWrites, OnGroup<GroupDestroy, IfNoGroup::kReturnZero>},
    {"group.add_consumer", "ss", Rule::kWrites, OnGroup<GroupAddConsumer>},
    {"group.restore_consumer", "ssi(i)[iiii]", Rule::kWrites, OnGroup<GroupRestoreConsumer>},
    {"group.remove_consumer", "ss", Rule::kWrites, OnGroup<GroupRemoveConsumer>},
    {"group.read", "ssbib", Rule::kTakes | Rule::kDrains | Rule::kQueueByArgument,
     OnGroup<GroupRead>, OperationKind::kCollection, "group "},
    {"group.read_pending", "ssiii", Rule::kTakes | Rule::kDrains, OnGroup<GroupReadPending>},
    {"group.acknowledge", "s[ii]", Rule::kWrites,
     OnGroup<GroupAcknowledge, IfNoGroup::kReturnZero>},
    {"group.claim", "ssibi(i)bii[ii]", Rule::kTakes | Rule::kDrains, OnGroup<GroupClaim>},
    {"group.claim_idle", "ssibiii", Rule::kTakes | Rule::kDrains, OnGroup<GroupClaimIdle>},
    {"group.exists", "s", Rule::kReads, OnGroup<GroupExists, IfNoGroup::kReturnZero>},
    {"group.info", "s", Rule::kReads, OnGroup<GroupInfo>},
    {"group.consumers", "s", Rule::kReads, OnGroup<GroupConsumers>},
    {"group.pending", "siiiiii(s)", Rule::kReads, OnGroup<GroupPending>},
    {"stream.groups", "", Rule::kReads, OnStream<StreamGroups>},
};

}  // namespace

absl::Span<const Rule> ConsumerGroupRules() { return kConsumerGroupRules; }

}  // namespace vigil::engine
