// StreamHandle: a log of entries under one key, each with an id and some fields. Reading removes
// nothing. See handle.h for what holds for all handles.
//
//   auto events = node->Stream("events");
//   auto added = events.Add({{"job", name}}, {.trim = {{.max_size = 10'000}}});
//   auto news = events.Read(last_seen, {.count = 100, .wait = absl::Seconds(5)});
#ifndef VIGIL_TYPES_STREAM_H_
#define VIGIL_TYPES_STREAM_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/types/consumer_group.h"  // IWYU pragma: export
#include "vigil/types/handle.h"
#include "vigil/types/stream_values.h"  // IWYU pragma: export

#pragma GCC visibility push(default)
namespace vigil {

// Which of the oldest entries to remove, whether or not they were read.
struct StreamTrim {
  uint64_t max_size = UINT64_MAX;  // The maximum number of entries to keep.
  StreamId min_id = {};            // Entries with lower ids are removed.
  // If true, up to 99 extra entries may be kept, so that most calls have nothing to remove.
  bool approximate = false;
  uint64_t max_count = UINT64_MAX;  // The maximum number of entries that one call removes.
};

struct StreamAddOptions {
  std::optional<StreamId> id = {};  // If nullopt, the id is taken from the master's clock.
  bool next_sequence = false;  // If true, uses only `id.ms` and picks the next sequence number.
  bool create = true;          // If false, a missing key gives kNotFound.
  std::optional<StreamTrim> trim = {};  // Applied after the entry was added.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct StreamAdded {
  StreamId id = {};
  uint64_t trimmed = 0;
};

struct StreamRange {
  StreamId first = {};  // `first` and `last` are inclusive.
  StreamId last = StreamId::Max();
  uint64_t count = UINT64_MAX;
  bool reverse = false;  // If true, entries are returned from `last` down to `first`.
};

struct StreamReadOptions {
  uint64_t count = UINT64_MAX;           // The maximum number of entries per stream.
  Duration wait = absl::ZeroDuration();  // See PopOptions::wait.
};

// New values for the StreamInfo fields of the same names. nullopt leaves a field unchanged.
struct StreamLastIdOptions {
  std::optional<uint64_t> entries_added = {};
  std::optional<StreamId> max_deleted_id = {};
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

template <typename Target = WriteCommands>
class StreamHandle : public Handle {
 public:
  StreamHandle(Target& target, const KeyName& key) : Handle(target, key) {}

  // Appends an entry (XADD). Returns kOutOfRange if its id would not be above the stream's last id,
  // and kInvalidArgument if there are no fields.
  WriteOf<Target, StreamAdded> Add(Items<std::pair<std::string_view, std::string_view>> fields,
                                   const StreamAddOptions& options = {}) const;
  // Both return how many entries they have removed (XTRIM, XDEL).
  WriteOf<Target, uint64_t> Trim(const StreamTrim& trim, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> Remove(Items<StreamId> ids, const AckOptions& options = {}) const;
  // Sets the stream's last id, so that new entries get ids above `id` (XSETID). Returns whether
  // anything has changed. Returns kNotFound if there is no such key, and kOutOfRange if the new
  // values contradict the existing entries.
  WriteOf<Target, bool> SetLastId(StreamId id, const StreamLastIdOptions& options = {}) const;

  // Returns the entries in the range (XRANGE, XREVRANGE).
  ReadOf<Target, std::vector<StreamEntry>> Range(const StreamRange& range = {}) const;
  // Returns the entries with ids above `after`, or an empty list if none arrives within the wait
  // (XREAD). To follow a stream, begin with {} or Info()->last_id, and continue with the last id
  // that was returned.
  ReadOf<Target, std::vector<StreamEntry>> Read(StreamId after,
                                                const StreamReadOptions& options = {}) const;
  // Like Read, but also reads the streams in `others`, each after its own id. The wait ends when
  // any of the streams has an entry.
  ReadOf<Target, std::vector<KeyedStreamEntry>> ReadWith(
      StreamId after, Items<std::pair<std::string_view, StreamId>> others,
      const StreamReadOptions& options = {}) const;

  // Returns the number of entries (XLEN).
  ReadOf<Target, uint64_t> Size() const;
  // Returns a summary of the stream (XINFO STREAM).
  ReadOf<Target, StreamInfo> Info() const;
  // Returns the consumer groups, ordered by name (XINFO GROUPS).
  ReadOf<Target, std::vector<ConsumerGroupInfo>> Groups() const;

  // Returns a handle to a consumer group, without creating the group. The result may outlive this
  // handle.
  ConsumerGroupHandle<Target> Group(OneString name) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_STREAM_H_
