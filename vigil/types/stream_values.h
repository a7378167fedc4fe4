// The ids and entries of streams (stream.h), and the structs that describe a stream's state.
#ifndef VIGIL_TYPES_STREAM_VALUES_H_
#define VIGIL_TYPES_STREAM_VALUES_H_

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"

#pragma GCC visibility push(default)
namespace vigil {

// The id of a stream entry. Ids increase within a stream, and StreamId{} is below the id of every
// entry.
struct StreamId {
  uint64_t ms = 0;  // Unix time, unless the writer has chosen the id
  uint64_t sequence = 0;

  static constexpr StreamId Max() { return {UINT64_MAX, UINT64_MAX}; }
  // Return the adjacent ids. Both wrap around at the ends of the range of ids.
  StreamId Next() const { return {ms + (sequence == UINT64_MAX), sequence + 1}; }
  StreamId Previous() const { return {ms - (sequence == 0), sequence - 1}; }

  // Returns a text such as "1700000000000-0".
  std::string ToString() const;
  // Parses the result of ToString(). Returns nullopt for any other text.
  static std::optional<StreamId> Parse(std::string_view text);

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

struct StreamEntry {
  StreamId id = {};
  // Names and values, as they were added. A name may occur twice.
  std::vector<std::pair<std::string, std::string>> fields = {};

  // Returns the value of the first field called `name`, or nullopt if there is none.
  std::optional<std::string_view> Find(std::string_view name) const;
};

// The key of a stream, and an entry of that stream.
using KeyedStreamEntry = std::pair<std::string, StreamEntry>;

struct StreamInfo {
  bool exists = false;
  uint64_t size = 0;
  uint64_t entries_added = 0;  // The number of entries ever added, including removed entries.
  uint64_t groups = 0;
  StreamId first_id = {};
  StreamId last_id = {};         // The last id assigned. Its entry may have been removed.
  StreamId max_deleted_id = {};  // The highest id deleted by Remove. Trimming does not count.
};

struct ConsumerGroupInfo {
  std::string name = {};
  uint64_t consumers = 0;
  uint64_t pending = 0;
  // The number of entries that the group has read or skipped, counted from the first entry ever
  // added to the stream. The number may be unknown (nullopt) after a Remove or a Seek.
  std::optional<int64_t> entries_read = {};
  uint64_t lag = 0;  // The number of entries that are still to be delivered.
  StreamId last_delivered_id = {};
  StreamId first_pending_id = {};
  StreamId last_pending_id = {};
};

struct ConsumerInfo {
  std::string name = {};
  uint64_t pending = 0;
  // The time of the last delivery to the consumer, or of its last ReadPending (to within a second).
  // A Read or a claim that finds nothing does not write, so it does not update this time.
  absl::Time seen_at = {};
  // The time of the consumer's last Read or claim that returned an entry.
  std::optional<absl::Time> active_at = {};
};

struct PendingStreamEntry {
  StreamId id = {};
  std::string consumer = {};
  absl::Time delivered_at = {};  // The time of the last delivery.
  uint64_t deliveries = 0;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_STREAM_VALUES_H_
