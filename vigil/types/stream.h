// StreamHandle: a log of entries under one key, each with an id and some fields. Reading
// removes nothing. See handle.h for what holds for all handles.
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
  uint64_t max_size = UINT64_MAX;  // so many may stay
  StreamId min_id = {};            // those below it go
  // Up to 99 more may stay, so that most calls have nothing to remove.
  bool approximate = false;
  uint64_t max_count = UINT64_MAX;  // one call removes no more
};

struct StreamAddOptions {
  std::optional<StreamId> id = {};      // nullopt: from the master's clock
  bool next_sequence = false;           // of `id`, only the milliseconds count
  bool create = true;                   // false: kNotFound if there is no such key
  std::optional<StreamTrim> trim = {};  // after the entry was added
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct StreamAdded {
  StreamId id = {};
  uint64_t trimmed = 0;
};

struct StreamRange {
  StreamId first = {};  // both are included
  StreamId last = StreamId::Max();
  uint64_t count = UINT64_MAX;
  bool reverse = false;  // from `last` down to `first`
};

struct StreamReadOptions {
  uint64_t count = UINT64_MAX;           // at most so many of each stream
  Duration wait = absl::ZeroDuration();  // as in PopOptions
};

// For StreamInfo; nullopt: as it is.
struct StreamLastIdOptions {
  std::optional<uint64_t> entries_added = {};
  std::optional<StreamId> max_deleted_id = {};
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

template <typename Target = WriteCommands>
class StreamHandle : public Handle {
 public:
  StreamHandle(Target& target, const KeyName& key) : Handle(target, key) {}

  // Appends an entry (XADD). kOutOfRange: its id would not be above the last one.
  // kInvalidArgument: there are no fields.
  WriteOf<Target, StreamAdded> Add(Items<std::pair<std::string_view, std::string_view>> fields,
                                   const StreamAddOptions& options = {}) const;
  // Both return how many entries they have removed (XTRIM, XDEL).
  WriteOf<Target, uint64_t> Trim(const StreamTrim& trim, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> Remove(Items<StreamId> ids, const AckOptions& options = {}) const;
  // New entries will be above `id`. Returns whether anything has changed (XSETID).
  // kNotFound: there is no such key. kOutOfRange: the present entries contradict it.
  WriteOf<Target, bool> SetLastId(StreamId id, const StreamLastIdOptions& options = {}) const;

  // XRANGE, XREVRANGE.
  ReadOf<Target, std::vector<StreamEntry>> Range(const StreamRange& range = {}) const;
  // The entries above `after`; none if the wait has ended (XREAD). To follow a stream, begin
  // with {} or Info()->last_id, and go on with the last id that was returned.
  ReadOf<Target, std::vector<StreamEntry>> Read(StreamId after,
                                                const StreamReadOptions& options = {}) const;
  // Likewise, and from `others`, each after its own id. It waits until any has an entry.
  ReadOf<Target, std::vector<KeyedStreamEntry>> ReadWith(
      StreamId after, Items<std::pair<std::string_view, StreamId>> others,
      const StreamReadOptions& options = {}) const;

  // XLEN.
  ReadOf<Target, uint64_t> Size() const;
  // XINFO STREAM.
  ReadOf<Target, StreamInfo> Info() const;
  // In the order of their names (XINFO GROUPS).
  ReadOf<Target, std::vector<ConsumerGroupInfo>> Groups() const;

  // Only a name, too. It may outlive this handle.
  ConsumerGroupHandle<Target> Group(std::string_view name) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_STREAM_H_
