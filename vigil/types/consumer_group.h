// ConsumerGroupHandle: workers that share the entries of a stream (stream.h). Each entry goes to
// one consumer, and is *pending* until it is acknowledged. If that consumer dies, another claims
// the entry.
//
//   auto workers = node->Stream("jobs").Group("workers");
//   auto created = workers.Create();
//   auto jobs = workers.Read("ann", {.count = 1, .wait = absl::Seconds(5)});
//   ...
//   auto done = workers.Acknowledge({job.id});
//
// Errors: as in handle.h; and, unless a call says otherwise, kNotFound if there is no such group.
#ifndef VIGIL_TYPES_CONSUMER_GROUP_H_
#define VIGIL_TYPES_CONSUMER_GROUP_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/types/handle.h"
#include "vigil/types/stream_values.h"

#pragma GCC visibility push(default)
namespace vigil {

struct GroupSeekOptions {
  // The group receives the entries with ids above this id, by default all entries. With nullopt it
  // receives only future entries.
  std::optional<StreamId> after = StreamId{};
  std::optional<int64_t> entries_read = {};  // Sets ConsumerGroupInfo::entries_read.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct GroupReadOptions {
  uint64_t count = UINT64_MAX;           // The maximum number of entries per stream. Must not be 0.
  bool keep_pending = true;              // If false, entries are acknowledged on delivery.
  Duration wait = absl::ZeroDuration();  // See PopOptions::wait.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct ReadPendingOptions {
  StreamId after = {};
  uint64_t count = UINT64_MAX;
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct ClaimOptions {
  bool ids_only = false;  // If true, returns no fields and does not count as a delivery.
  // The delivery time and delivery count to record for the claimed entries. A time in the future or
  // before 1970 means now. If `deliveries` is nullopt, the count is incremented.
  absl::Time delivered_at = absl::InfiniteFuture();
  std::optional<uint64_t> deliveries = {};
  bool force = false;               // If true, also claims entries that are not pending.
  StreamId last_delivered_id = {};  // The group's last delivered id is raised to this id.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct ClaimIdleOptions {
  StreamId cursor = {};
  uint64_t count = 100;   // The most entries to claim. Up to ten times as many are examined.
  bool ids_only = false;  // See ClaimOptions::ids_only.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct ClaimedEntries {
  std::vector<StreamEntry> entries = {};
  std::vector<StreamId> removed = {};  // Pending entries that no longer exist in the stream.
  StreamId cursor = {};                // The cursor for the next call, or {} at the end.
};

struct PendingRange {
  StreamId first = {};  // `first` and `last` are inclusive.
  StreamId last = StreamId::Max();
  uint64_t count = UINT64_MAX;
  Duration min_idle = absl::ZeroDuration();  // The minimum time since the last delivery.
  Owned<std::optional<std::string>> consumer = {};
};

template <typename Target = WriteCommands>
class ConsumerGroupHandle : public Handle {
  using Entries = std::vector<StreamEntry>;

 public:
  ConsumerGroupHandle(const Handle& stream, std::string_view name) : Handle(stream), name_(name) {}

  // Creates the group, and the stream if it is missing (XGROUP CREATE). Returns false and changes
  // nothing if the group already exists.
  WriteOf<Target, bool> Create(const GroupSeekOptions& options = {}) const;
  // Sets the id after which the group reads, and returns that id (XGROUP SETID).
  WriteOf<Target, StreamId> Seek(const GroupSeekOptions& options) const;
  // Deletes the group (XGROUP DESTROY). Returns false if there is no such group.
  WriteOf<Target, bool> Destroy(const AckOptions& options = {}) const;
  // Creates a consumer (XGROUP CREATECONSUMER). Returns false if it already exists. A consumer is
  // also created implicitly by the first entry delivered to it.
  WriteOf<Target, bool> AddConsumer(OneString consumer, const AckOptions& options = {}) const;
  // Deletes a consumer, and returns how many pending entries it had (XGROUP DELCONSUMER). Those
  // entries are never delivered again. Returns kNotFound if there is no such consumer.
  WriteOf<Target, uint64_t> RemoveConsumer(OneString consumer,
                                           const AckOptions& options = {}) const;

  // Delivers entries that are new to the group (XREADGROUP with >). Returns an empty list if no
  // entry arrives within the wait.
  WriteOf<Target, Entries> Read(OneString consumer, const GroupReadOptions& options = {}) const;
  // Like Read, but also reads from the groups of the same name in the streams `others`.
  WriteOf<Target, std::vector<KeyedStreamEntry>> ReadWith(
      OneString consumer, Items<std::string_view> others,
      const GroupReadOptions& options = {}) const;
  // Delivers the consumer's pending entries again, for example after it has restarted (XREADGROUP
  // with an id). Entries that were removed from the stream have no fields.
  WriteOf<Target, Entries> ReadPending(OneString consumer,
                                       const ReadPendingOptions& options = {}) const;
  // Acknowledges the entries, and returns how many were pending (XACK). Returns 0 if there is no
  // such group.
  WriteOf<Target, uint64_t> Acknowledge(Items<StreamId> ids, const AckOptions& options = {}) const;

  // Transfers to `consumer` the pending entries among `ids` that were last delivered at least
  // `min_idle` ago (XCLAIM). Entries that were removed from the stream stop being pending.
  WriteOf<Target, Entries> Claim(OneString consumer, Duration min_idle, Items<StreamId> ids,
                                 const ClaimOptions& options = {}) const;
  // Like Claim, but scans all pending entries with a cursor (XAUTOCLAIM).
  WriteOf<Target, ClaimedEntries> ClaimIdle(OneString consumer, Duration min_idle,
                                            const ClaimIdleOptions& options = {}) const;

  ReadOf<Target, bool> Exists() const;
  // Returns the state of the group (XINFO GROUPS, and the summary of XPENDING).
  ReadOf<Target, ConsumerGroupInfo> Info() const;
  // Returns the consumers, ordered by name (XINFO CONSUMERS).
  ReadOf<Target, std::vector<ConsumerInfo>> Consumers() const;
  // Returns the pending entries in the range (XPENDING).
  ReadOf<Target, std::vector<PendingStreamEntry>> Pending(const PendingRange& range = {}) const;

 private:
  std::string name_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_CONSUMER_GROUP_H_
