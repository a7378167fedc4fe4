// Write: the definitions that the writers in the nodes' processes share with the checker in the
// supervisor. Each key has a single writer, which numbers its writes to the key. Both sides compute
// the value from key and number.
//
// Pure.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_WRITE_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_WRITE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"

namespace vigil::chaos {

// What the success of a write promises. The first four have the names of their Ack.
enum class Promise {
  kMemory,   // kept, reported as dropped, or lost with a killed process
  kDisk,     // kept, or reported as dropped
  kDefault,  // kept
  kQuorum,   // kept, or lost in a power cut
  kCount,    // the same for an Increment by one, which does not use ValueOf
  // The same for a transaction that adds one both to its key and to kTotalKey, and publishes the
  // new total.
  kTransaction,
};

// The only key that all writers share, and the channel of its messages.
inline constexpr char kTotalKey[] = "total";

inline bool IsCounter(Promise promise) {
  return promise == Promise::kCount || promise == Promise::kTransaction;
}

inline bool IsByQuorum(Promise promise) {
  return promise == Promise::kDefault || promise == Promise::kQuorum || IsCounter(promise);
}

enum class Outcome {
  kUnknown,  // may have been applied
  kAcknowledged,
  kRefused,  // nothing was applied
};

// The limit of a node's log on disk. It is short, so that after a flood of writes a replica that
// was away needs a full sync.
inline constexpr uint64_t kLogBytes = 4 << 20;

// The prefix of keys with large values, which fill up the log.
inline constexpr char kFloodPrefix[] = "flood:";
inline constexpr size_t kFloodBytes = 32 << 10;

// The padding consists of large values in a database of their own. It fills the memory and the log,
// and only the comparison of the digests looks at it.
inline constexpr int kPaddingDatabase = 9;
inline constexpr uint64_t kPaddingKeys = 160;  // of kFloodBytes each

// The memory limit with which a group begins, if it has one. The padding and the writers' large
// values take three quarters of it.
inline constexpr size_t kFirstMemoryLimitBytes = 9 << 20;

// The value is unique and contains its key, so that a value under a wrong key is noticed. Its size
// differs from write to write.
inline std::string ValueOf(std::string_view key, uint64_t number) {
  std::string value = absl::StrCat(std::string(key), "=", number, " ");
  const bool large = key.rfind(kFloodPrefix, 0) == 0;
  value.resize(large ? kFloodBytes : value.size() + (number * 37 + 11) % 200,
               static_cast<char>('a' + number % 26));
  return value;
}

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_WRITE_H_
