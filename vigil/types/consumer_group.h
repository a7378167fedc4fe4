// ConsumerGroupHandle: workers that share the entries of a stream (stream.h). Each entry goes
// to one consumer, and is *pending* until it is acknowledged. If that consumer dies, another
// claims the entry.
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
  // The group gets the entries above it: by default all. nullopt: only future ones.
  std::optional<StreamId> after = StreamId{};
  std::optional<int64_t> entries_read = {};  // for ConsumerGroupInfo
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct GroupReadOptions {
  uint64_t count = UINT64_MAX;           // at most so many of each stream; not 0
  bool keep_pending = true;              // false: they are acknowledged at once
  Duration wait = absl::ZeroDuration();  // as in PopOptions
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct ReadPendingOptions {
  StreamId after = {};
  uint64_t count = UINT64_MAX;
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct ClaimOptions {
  bool ids_only = false;  // returns no fields, and counts as no delivery
  // What to record. A time in the future, or before 1970, is now; nullopt is one more.
  absl::Time delivered_at = absl::InfiniteFuture();
  std::optional<uint64_t> deliveries = {};
  bool force = false;               // also entries that are not pending
  StreamId last_delivered_id = {};  // the group advances at least to it
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct ClaimIdleOptions {
  StreamId cursor = {};
  uint64_t count = 100;   // it looks at up to ten times as many
  bool ids_only = false;  // as in ClaimOptions
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct ClaimedEntries {
  std::vector<StreamEntry> entries = {};
  std::vector<StreamId> removed = {};  // were pending, but had left the stream
  StreamId cursor = {};                // for the next call; {} at the end
};

struct PendingRange {
  StreamId first = {};  // both are included
  StreamId last = StreamId::Max();
  uint64_t count = UINT64_MAX;
  Duration min_idle = absl::ZeroDuration();  // since the last delivery
  Owned<std::optional<std::string>> consumer = {};
};

template <typename Target = WriteCommands>
class ConsumerGroupHandle : public Handle {
  using Entries = std::vector<StreamEntry>;

 public:
  ConsumerGroupHandle(const Handle& stream, std::string_view name) : Handle(stream), name_(name) {}

  // Creates the stream, too. False: the group exists, and stays as it is (XGROUP CREATE).
  WriteOf<Target, bool> Create(const GroupSeekOptions& options = {}) const;
  // Returns the id after which the group now reads (XGROUP SETID).
  WriteOf<Target, StreamId> Seek(const GroupSeekOptions& options) const;
  // False: there is no such group (XGROUP DESTROY).
  WriteOf<Target, bool> Destroy(const AckOptions& options = {}) const;
  // False: it exists. Its first entry also creates a consumer (XGROUP CREATECONSUMER).
  WriteOf<Target, bool> AddConsumer(std::string_view consumer,
                                    const AckOptions& options = {}) const;
  // Returns how many pending entries it had; nobody gets these again. kNotFound: there is no
  // such consumer (XGROUP DELCONSUMER).
  WriteOf<Target, uint64_t> RemoveConsumer(std::string_view consumer,
                                           const AckOptions& options = {}) const;

  // Delivers entries that are new to the group; none if the wait has ended (XREADGROUP with >).
  WriteOf<Target, Entries> Read(std::string_view consumer,
                                const GroupReadOptions& options = {}) const;
  // Likewise, and from the groups of this name in the streams `others`.
  WriteOf<Target, std::vector<KeyedStreamEntry>> ReadWith(
      std::string_view consumer, Items<std::string_view> others,
      const GroupReadOptions& options = {}) const;
  // Delivers the consumer's pending entries again, as after its restart. Those that have
  // left the stream have no fields (XREADGROUP with an id).
  WriteOf<Target, Entries> ReadPending(std::string_view consumer,
                                       const ReadPendingOptions& options = {}) const;
  // Returns how many were pending; 0 if there is no such group (XACK).
  WriteOf<Target, uint64_t> Acknowledge(Items<StreamId> ids, const AckOptions& options = {}) const;

  // Delivers to `consumer` those of the pending entries `ids` whose last delivery was at least
  // `min_idle` ago. Those that have left the stream cease to be pending (XCLAIM).
  WriteOf<Target, Entries> Claim(std::string_view consumer, Duration min_idle, Items<StreamId> ids,
                                 const ClaimOptions& options = {}) const;
  // Likewise for any pending entries, by cursor (XAUTOCLAIM).
  WriteOf<Target, ClaimedEntries> ClaimIdle(std::string_view consumer, Duration min_idle,
                                            const ClaimIdleOptions& options = {}) const;

  ReadOf<Target, bool> Exists() const;
  // XINFO GROUPS, and XPENDING's summary.
  ReadOf<Target, ConsumerGroupInfo> Info() const;
  // In the order of their names (XINFO CONSUMERS).
  ReadOf<Target, std::vector<ConsumerInfo>> Consumers() const;
  // XPENDING.
  ReadOf<Target, std::vector<PendingStreamEntry>> Pending(const PendingRange& range = {}) const;

 private:
  std::string name_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_CONSUMER_GROUP_H_
