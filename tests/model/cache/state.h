// State: one key of a cache, its source, the master's log, and one node that may lag or be cut off.
//
// The source holds the number of its changes, so a lower value is an older one. The data of a log
// are computed from its records. A log index is the number of records up to there.
#ifndef VIGIL_TESTS_MODEL_CACHE_STATE_H_
#define VIGIL_TESTS_MODEL_CACHE_STATE_H_

#include <array>
#include <cstdint>
#include <type_traits>
#include <utility>

namespace vigil::model::cache {

enum class Kind : uint8_t {
  kNone,
  kEpoch,
  // These five follow a change of the source.
  kInvalidate,
  kInvalidateTag,
  kClear,
  kFlushAll,
  kSet,
  kFill,
  kRemoval,   // the entry is evicted, or deleted after its expiry
  kOverflow,  // the marks of other keys and tags fill all buckets
  kOther,     // any other write
};

struct Value {
  friend bool operator==(const Value&, const Value&) = default;

  uint8_t source = 0;
  uint8_t loaded_at = 0;  // only the promise reads it
  uint8_t expires_at = 0;
};

struct Record {
  friend bool operator==(const Record&, const Record&) = default;

  Kind kind = Kind::kNone;
  uint8_t epoch = 0;
  // Of an invalidation, `source` is the change that it follows.
  Value value = {};
  uint8_t position = 0;  // of a fill's load
};

struct Position {
  friend bool operator==(const Position&, const Position&) = default;

  uint8_t epoch = 0;  // 0: the node has not met its group yet
  uint8_t index = 0;
};

struct Log {
  friend bool operator==(const Log&, const Log&) = default;

  Position end() const { return size == 0 ? Position{} : Position{records[size - 1].epoch, size}; }
  Log Prefix(int count) const {
    Log prefix;
    while (prefix.size < count) prefix.Append(records[prefix.size]);
    return prefix;
  }
  void Append(const Record& record) { records[size++] = record; }

  std::array<Record, 7> records = {};
  uint8_t size = 0;
};

// A load that has ended stays a pending fill for ever, and its fill is never removed from the
// network. The product drops both at some time, which only takes answers away.
struct Load {
  enum Stage : uint8_t { kNotBegun, kRunning, kEnded };
  friend bool operator==(const Load&, const Load&) = default;

  Stage stage = kNotBegun;
  Position began = {};
  uint8_t sequence = 0;  // that of the node's last own invalidation before it
  Value value = {};
};

// The node's latest own invalidation or Set.
struct Own {
  enum Stage : uint8_t { kGone, kSending, kUndelivered, kDelivered };
  friend bool operator==(const Own&, const Own&) = default;

  Stage stage = kGone;
  Kind kind = Kind::kNone;
  uint8_t sequence = 0;  // the change that it follows; it stays after kGone
  bool is_kept = false;  // it has outlived its call
  Position record = {};  // if the master has appended the present attempt
};

struct State {
  friend bool operator==(const State&, const State&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const State& state) {
    static_assert(std::has_unique_object_representations_v<State>);
    return H::combine_contiguous(std::move(h), reinterpret_cast<const char*>(&state), sizeof state);
  }

  uint8_t now = 0;
  uint8_t source = 0;
  uint8_t told = 0;  // the last change for which an invalidation was called

  Log master;
  uint8_t committed = 1;  // no failover cuts the log below this index

  Log node;
  bool unloaded = false;  // a full sync has freed the node's entries and marks
  std::array<Load, 2> loads = {};
  Own own;
};

}  // namespace vigil::model::cache

#endif  // VIGIL_TESTS_MODEL_CACHE_STATE_H_
