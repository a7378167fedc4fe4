// The ids and entries of streams (stream.h), and what a stream tells about itself.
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

// Ids grow within a stream. StreamId{} is below that of every entry.
struct StreamId {
  uint64_t ms = 0;  // Unix time, unless the writer has chosen the id
  uint64_t sequence = 0;

  static constexpr StreamId Max() { return {UINT64_MAX, UINT64_MAX}; }
  // Both wrap around.
  StreamId Next() const { return {ms + (sequence == UINT64_MAX), sequence + 1}; }
  StreamId Previous() const { return {ms - (sequence == 0), sequence - 1}; }

  // "1700000000000-0"
  std::string ToString() const;
  // nullopt: ToString never returns `text`.
  static std::optional<StreamId> Parse(std::string_view text);

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

struct StreamEntry {
  StreamId id = {};
  // Names and values, as they were added. A name may occur twice.
  std::vector<std::pair<std::string, std::string>> fields = {};

  // The first value of that name.
  std::optional<std::string_view> Find(std::string_view name) const;
};

// An entry, after the key of its stream.
using KeyedStreamEntry = std::pair<std::string, StreamEntry>;

struct StreamInfo {
  bool exists = false;
  uint64_t size = 0;
  uint64_t entries_added = 0;  // ever
  uint64_t groups = 0;
  StreamId first_id = {};
  StreamId last_id = {};         // that entry may have been removed
  StreamId max_deleted_id = {};  // by Remove, not by trimming
};

struct ConsumerGroupInfo {
  std::string name = {};
  uint64_t consumers = 0;
  uint64_t pending = 0;
  // How many of all entries ever added it has passed; may be unknown after a Remove or a Seek.
  std::optional<int64_t> entries_read = {};
  uint64_t lag = 0;  // the entries that are still to be delivered
  StreamId last_delivered_id = {};
  StreamId first_pending_id = {};
  StreamId last_pending_id = {};
};

struct ConsumerInfo {
  std::string name = {};
  uint64_t pending = 0;
  // Its last delivery, or within a second its last ReadPending. A Read or a claim that finds
  // nothing writes nothing, and does not count.
  absl::Time seen_at = {};
  std::optional<absl::Time> active_at = {};  // its last Read or claim that got an entry
};

struct PendingStreamEntry {
  StreamId id = {};
  std::string consumer = {};
  absl::Time delivered_at = {};  // the last time
  uint64_t deliveries = 0;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_STREAM_VALUES_H_
