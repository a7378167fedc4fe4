#include "engine/types/stream/consumer_group.h"

#include <algorithm>

namespace vigil::engine {
namespace {

// Returns `key` without `prefix`. Tolerates a key that is too short, as in a damaged page.
std::string_view WithoutPrefix(std::string_view key, std::string_view prefix) {
  return key.substr(std::min(key.size(), prefix.size()));
}

ConsumerGroup::Consumer DecodeConsumer(std::string_view name, std::string_view value) {
  TupleReader in(value);
  ConsumerGroup::Consumer consumer{name, in.Unsigned(), {in.Integer()}, {}};
  // active_at is not stored if it equals seen_at.
  if (!in.Bool()) {
    consumer.active_at = consumer.seen_at;
  } else if (in.More()) {
    consumer.active_at = WallTime{in.Integer()};
  }
  return consumer;
}

ConsumerGroup::Pending DecodePending(EntryId id, std::string_view value) {
  TupleReader in(value);
  return {id, in.Unsigned(), {in.Integer()}, in.Unsigned()};
}

}  // namespace

template <typename... Values>
void ConsumerGroup::Put(std::string_view key, const Values&... values) {
  const std::string tuple = TupleOf(values...);
  if (tree_.Find(key) == tuple) return;
  tree_.Put(key, tuple);
  changed_ = true;
}

ConsumerGroup::ConsumerGroup(Stream& stream, std::string_view name)
    : stream_(stream), tree_(stream.groups()), name_(name) {
  TupleReader in(tree_.Find(OwnKey()).value_or(""));
  number_ = in.Unsigned();
  last_id = EntryId::Read(in);
  if (in.More()) entries_read = in.Unsigned();
}

uint64_t ConsumerGroup::CountIn(const Stream& stream) {
  return stream.groups().LowerBound(NumericKey({1}));
}

void ConsumerGroup::ForEachIn(Stream& stream, absl::FunctionRef<void(const ConsumerGroup&)> visit) {
  const auto decode = [&](const Element& group) {
    visit({stream, WithoutPrefix(group.key, NumericKey({0}))});
    return true;
  };
  stream.groups().Visit(0, CountIn(stream), /*reverse=*/false, decode);
}

void ConsumerGroup::Destroy() {
  tree_.EraseRange(RankOf({number_}), RankOf({number_ + 1}));
  changed_ = tree_.Erase(OwnKey());
  number_ = 0;
}

void ConsumerGroup::Save() {
  if (exists()) Put(OwnKey(), number_, last_id.ms, last_id.sequence, entries_read);
  if (changed_) stream_.collection().Report({ElementChange::Kind::kGroup, name_});
}

// --- The cursor

void ConsumerGroup::Advance(EntryId id) {
  // Increment entries_read only if no entry from the cursor on was trimmed or deleted, because the
  // count would otherwise miss those entries. In all other cases, ask the stream for the count.
  entries_read = entries_read && last_id >= stream_.IdAt(0) && !stream_.HasGapFrom(last_id)
                     ? *entries_read + 1
                     : stream_.AddedUpTo(id);
  last_id = id;
}

// Computes the lag from ranks. Redis 7.0 uses entries_read, which is wrong after XTRIM and XDEL.
uint64_t ConsumerGroup::Lag() const {
  if (last_id >= stream_.last_id) return 0;
  return stream_.entries().size() - stream_.entries().LowerBound(last_id.KeyAfter());
}

// --- Consumers

uint64_t ConsumerGroup::CountConsumers() const {
  return RankOf({number_, kNames}) - RankOf({number_, kConsumers});
}

std::optional<ConsumerGroup::Consumer> ConsumerGroup::FindConsumer(std::string_view name) const {
  const auto value = tree_.Find(ConsumerKey(name));
  if (!value) return std::nullopt;
  return DecodeConsumer(name, *value);
}

void ConsumerGroup::ForEachConsumer(absl::FunctionRef<void(const Consumer&)> visit) const {
  const std::string prefix = ConsumerKey("");
  const auto decode = [&](const Element& each) {
    visit(DecodeConsumer(WithoutPrefix(each.key, prefix), each.value));
    return true;
  };
  tree_.Visit(RankOf({number_, kConsumers}), RankOf({number_, kNames}),
              /*reverse=*/false, decode);
}

std::string_view ConsumerGroup::NameOf(uint64_t consumer) const {
  return tree_.Find(NumericKey({number_, kNames, consumer})).value_or("");
}

uint64_t ConsumerGroup::MarkSeen(std::string_view name, WallTime now,
                                 std::optional<WallTime> active_at) {
  const std::optional<Consumer> known = FindConsumer(name);
  const uint64_t consumer = known ? known->number : stream_.NewNumber();
  if (!known) tree_.Put(NumericKey({number_, kNames, consumer}), name);
  if (known && !active_at) active_at = known->active_at;
  if (active_at == now) {
    Put(ConsumerKey(name), consumer, now.ms);
  } else {
    Put(ConsumerKey(name), consumer, now.ms, true, active_at.has_value(),
        active_at.value_or(WallTime{}).ms);
  }
  return consumer;
}

void ConsumerGroup::EraseConsumer(const Consumer& consumer) {
  changed_ |= tree_.Erase(ConsumerKey(consumer.name));
  tree_.Erase(NumericKey({number_, kNames, consumer.number}));
  EditPending(consumer.number, {},
              [&](const Pending& pending) { return ErasePending(pending.id); });
}

// --- Pending entries

uint64_t ConsumerGroup::CountPending(uint64_t consumer) const {
  return RankOf({number_, kPending, consumer + 1}) - RankOf({number_, kPending, consumer});
}

std::optional<ConsumerGroup::Pending> ConsumerGroup::FindPending(EntryId id) const {
  const auto value = tree_.Find(PendingKey(kAnyone, id));
  if (!value) return std::nullopt;
  return DecodePending(id, *value);
}

void ConsumerGroup::VisitPending(uint64_t consumer, EntryId first,
                                 absl::FunctionRef<bool(const Pending&)> visit) const {
  const std::string prefix = NumericKey({number_, kPending, consumer});
  const auto decode = [&](const Element& each) {
    if (!each.key.starts_with(prefix)) return false;
    const EntryId id = EntryId::OfKey(WithoutPrefix(each.key, prefix));
    const std::optional<Pending> pending =
        consumer == kAnyone ? DecodePending(id, each.value) : FindPending(id);
    return pending && visit(*pending);
  };
  tree_.Visit(tree_.LowerBound(PendingKey(consumer, first)), tree_.size(),
              /*reverse=*/false, decode);
}

void ConsumerGroup::EditPending(uint64_t consumer, EntryId first,
                                absl::FunctionRef<bool(Pending)> visit) {
  for (;;) {
    std::optional<Pending> next;
    VisitPending(consumer, first, [&](const Pending& pending) {
      next = pending;
      return false;
    });
    if (!next || !visit(*next) || next->id.Next() <= first) return;
    first = next->id.Next();
  }
}

EntryId ConsumerGroup::PendingIdAt(uint64_t rank) const {
  const std::string prefix = NumericKey({number_, kPending, kAnyone});
  return EntryId::OfKey(WithoutPrefix(tree_.At(tree_.LowerBound(prefix) + rank).key, prefix));
}

void ConsumerGroup::PutPending(const Pending& pending) {
  const std::optional<Pending> old = FindPending(pending.id);
  if (!old || old->consumer != pending.consumer) {
    if (old) tree_.Erase(PendingKey(old->consumer, pending.id));
    tree_.Put(PendingKey(pending.consumer, pending.id));
  }
  Put(PendingKey(kAnyone, pending.id), pending.consumer, pending.delivered_at.ms,
      pending.deliveries);
}

bool ConsumerGroup::ErasePending(EntryId id) {
  const std::optional<Pending> pending = FindPending(id);
  if (!pending) return false;
  tree_.Erase(PendingKey(kAnyone, id));
  tree_.Erase(PendingKey(pending->consumer, id));
  changed_ = true;
  return true;
}

}  // namespace vigil::engine
