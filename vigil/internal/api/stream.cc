#include "vigil/types/stream.h"

#include <charconv>

#include "vigil/internal/api/handle_call.h"

namespace vigil {

auto TupleMembers(MaybeConst<StreamId> auto& s) { return std::tie(s.ms, s.sequence); }
auto TupleMembers(MaybeConst<StreamEntry> auto& s) { return std::tie(s.id, s.fields); }
auto TupleMembers(MaybeConst<StreamInfo> auto& s) {
  return std::tie(s.exists, s.size, s.entries_added, s.groups, s.first_id, s.last_id,
                  s.max_deleted_id);
}
auto TupleMembers(MaybeConst<ConsumerGroupInfo> auto& s) {
  return std::tie(s.name, s.consumers, s.pending, s.entries_read, s.lag, s.last_delivered_id,
                  s.first_pending_id, s.last_pending_id);
}
auto TupleMembers(MaybeConst<ConsumerInfo> auto& s) {
  return std::tie(s.name, s.pending, s.seen_at, s.active_at);
}
auto TupleMembers(MaybeConst<PendingStreamEntry> auto& s) {
  return std::tie(s.id, s.consumer, s.delivered_at, s.deliveries);
}
auto TupleMembers(MaybeConst<StreamTrim> auto& s) {
  return std::tie(s.max_size, s.min_id, s.approximate, s.max_count);
}
auto TupleMembers(MaybeConst<StreamAdded> auto& s) { return std::tie(s.id, s.trimmed); }
auto TupleMembers(MaybeConst<ClaimedEntries> auto& s) {
  return std::tie(s.entries, s.removed, s.cursor);
}

std::string StreamId::ToString() const {
  return std::to_string(ms) + '-' + std::to_string(sequence);
}

std::optional<StreamId> StreamId::Parse(std::string_view text) {
  StreamId id;
  const char* const end = text.data() + text.size();
  const char* const dash = std::from_chars(text.data(), end, id.ms).ptr;
  if (dash != end) std::from_chars(dash + 1, end, id.sequence);
  return id.ToString() == text ? std::optional(id) : std::nullopt;
}

std::optional<std::string_view> StreamEntry::Find(std::string_view name) const {
  for (const auto& field : fields)
    if (field.first == name) return field.second;
  return std::nullopt;
}

template <typename Target>
WriteOf<Target, StreamAdded> StreamHandle<Target>::Add(
    Items<std::pair<std::string_view, std::string_view>> fields,
    const StreamAddOptions& options) const {
  return WriteCall(*this, "stream.add", options, options.create, options.id, options.next_sequence,
                   options.trim, fields);
}

template <typename Target>
WriteOf<Target, uint64_t> StreamHandle<Target>::Trim(const StreamTrim& trim,
                                                     const AckOptions& options) const {
  return WriteCall(*this, "stream.trim", options, trim);
}

template <typename Target>
WriteOf<Target, uint64_t> StreamHandle<Target>::Remove(Items<StreamId> ids,
                                                       const AckOptions& options) const {
  return WriteCall(*this, "stream.remove", options, ids);
}

template <typename Target>
WriteOf<Target, bool> StreamHandle<Target>::SetLastId(StreamId id,
                                                      const StreamLastIdOptions& options) const {
  return WriteCall(*this, "stream.set_last_id", options, id, options.entries_added,
                   options.max_deleted_id);
}

template <typename Target>
ReadOf<Target, std::vector<StreamEntry>> StreamHandle<Target>::Range(
    const StreamRange& range) const {
  return ReadCall(*this, "stream.range", range.first, range.last, range.count, range.reverse);
}

template <typename Target>
ReadOf<Target, std::vector<StreamEntry>> StreamHandle<Target>::Read(
    StreamId after, const StreamReadOptions& options) const {
  return WaitingReadCall(*this, "stream.read", options.wait,
                         /*with keys*/ false, options.count, absl::MakeConstSpan(&after, 1));
}

template <typename Target>
ReadOf<Target, std::vector<KeyedStreamEntry>> StreamHandle<Target>::ReadWith(
    StreamId after, Items<std::pair<std::string_view, StreamId>> others,
    const StreamReadOptions& options) const {
  std::vector<std::string_view> keys;
  std::vector<StreamId> ids = {after};
  for (const auto& [other, id] : others) {
    keys.push_back(other);
    ids.push_back(id);
  }
  return WaitingReadCall(*this, {"stream.read", keys}, options.wait,
                         /*with keys*/ true, options.count, ids);
}

template <typename Target>
ReadOf<Target, uint64_t> StreamHandle<Target>::Size() const {
  return ReadCall(*this, "stream.size");
}

template <typename Target>
ReadOf<Target, StreamInfo> StreamHandle<Target>::Info() const {
  return ReadCall(*this, "stream.info");
}

template <typename Target>
ReadOf<Target, std::vector<ConsumerGroupInfo>> StreamHandle<Target>::Groups() const {
  return ReadCall(*this, "stream.groups");
}

template <typename Target>
ConsumerGroupHandle<Target> StreamHandle<Target>::Group(OneString name) const {
  return {*this, name};
}

template class StreamHandle<WriteCommands>;
template class StreamHandle<Async>;

template <typename Target>
WriteOf<Target, bool> ConsumerGroupHandle<Target>::Create(const GroupSeekOptions& options) const {
  return WriteCall(*this, "group.create", options, name_, options.after, options.entries_read);
}

template <typename Target>
WriteOf<Target, StreamId> ConsumerGroupHandle<Target>::Seek(const GroupSeekOptions& options) const {
  return WriteCall(*this, "group.seek", options, name_, options.after, options.entries_read);
}

template <typename Target>
WriteOf<Target, bool> ConsumerGroupHandle<Target>::Destroy(const AckOptions& options) const {
  return WriteCall(*this, "group.destroy", options, name_);
}

template <typename Target>
WriteOf<Target, bool> ConsumerGroupHandle<Target>::AddConsumer(OneString consumer,
                                                               const AckOptions& options) const {
  return WriteCall(*this, "group.add_consumer", options, name_, consumer);
}

template <typename Target>
WriteOf<Target, uint64_t> ConsumerGroupHandle<Target>::RemoveConsumer(
    OneString consumer, const AckOptions& options) const {
  return WriteCall(*this, "group.remove_consumer", options, name_, consumer).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::vector<StreamEntry>> ConsumerGroupHandle<Target>::Read(
    OneString consumer, const GroupReadOptions& options) const {
  return WriteCall(*this, "group.read", options, name_, consumer,
                   /*with keys*/ false, options.count, options.keep_pending);
}

template <typename Target>
WriteOf<Target, std::vector<KeyedStreamEntry>> ConsumerGroupHandle<Target>::ReadWith(
    OneString consumer, Items<std::string_view> others, const GroupReadOptions& options) const {
  return WriteCall(*this, {"group.read", others}, options, name_, consumer,
                   /*with keys*/ true, options.count, options.keep_pending);
}

template <typename Target>
WriteOf<Target, std::vector<StreamEntry>> ConsumerGroupHandle<Target>::ReadPending(
    OneString consumer, const ReadPendingOptions& options) const {
  return WriteCall(*this, "group.read_pending", options, name_, consumer, options.after,
                   options.count);
}

template <typename Target>
WriteOf<Target, uint64_t> ConsumerGroupHandle<Target>::Acknowledge(
    Items<StreamId> ids, const AckOptions& options) const {
  return WriteCall(*this, "group.acknowledge", options, name_, ids);
}

template <typename Target>
WriteOf<Target, std::vector<StreamEntry>> ConsumerGroupHandle<Target>::Claim(
    OneString consumer, Duration min_idle, Items<StreamId> ids, const ClaimOptions& options) const {
  return WriteCall(*this, "group.claim", options, name_, consumer, min_idle, options.ids_only,
                   options.delivered_at, options.deliveries, options.force,
                   options.last_delivered_id, ids);
}

template <typename Target>
WriteOf<Target, ClaimedEntries> ConsumerGroupHandle<Target>::ClaimIdle(
    OneString consumer, Duration min_idle, const ClaimIdleOptions& options) const {
  return WriteCall(*this, "group.claim_idle", options, name_, consumer, min_idle, options.ids_only,
                   options.cursor, options.count);
}

template <typename Target>
ReadOf<Target, bool> ConsumerGroupHandle<Target>::Exists() const {
  return ReadCall(*this, "group.exists", name_);
}

template <typename Target>
ReadOf<Target, ConsumerGroupInfo> ConsumerGroupHandle<Target>::Info() const {
  return ReadCall(*this, "group.info", name_);
}

template <typename Target>
ReadOf<Target, std::vector<ConsumerInfo>> ConsumerGroupHandle<Target>::Consumers() const {
  return ReadCall(*this, "group.consumers", name_);
}

template <typename Target>
ReadOf<Target, std::vector<PendingStreamEntry>> ConsumerGroupHandle<Target>::Pending(
    const PendingRange& range) const {
  return ReadCall(*this, "group.pending", name_, range.first, range.last, range.count,
                  range.min_idle, range.consumer);
}

template class ConsumerGroupHandle<WriteCommands>;
template class ConsumerGroupHandle<Async>;

}  // namespace vigil
