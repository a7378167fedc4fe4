// An *intent* says that the source of a cached key may change, or may still show an old value, for
// some time. The master repeats the key's invalidation for that long (housekeeping/intent_keeper.h).
//
// Each intent is a key of kOwnDatabase without a value. So it is logged, stored and replicated like
// other data, and is never evicted. The key begins with that of a bucket of marks, whose lock covers it.
//
//   key   BucketKey | owner u64 | length in ms u32 | the key of kCacheDatabase that it invalidates
//
// An intent holds no point in time, so no wall clock can end it early. Writing it again begins its
// time anew. Version 0.8 stores these keys, and ignores them.
//
// Pure.
#ifndef VIGIL_ENGINE_RECORD_CACHE_INTENTS_H_
#define VIGIL_ENGINE_RECORD_CACHE_INTENTS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "engine/record/cache_marks.h"

namespace vigil::engine {

// The bound on a group's intents. Each shard has an equal part of it.
inline constexpr size_t kIntentsMax = 16384;

struct Intent {
  // The owner of a guard's intents is a random number. These two owners are shared, so that a key
  // which changes often has few intents.
  static constexpr uint64_t kSourceLag = 0;  // The change has ended, but the source's replicas lag.
  static constexpr uint64_t kDropped = 1;    // A guard was destroyed before its Finish.
  static constexpr size_t kHeadBytes = BucketKey::kBytes + 12;

  static bool IsKey(std::string_view own_key) {
    return own_key.size() > kHeadBytes && own_key.starts_with(kMarkPrefix);
  }
  // These three require IsKey(own_key). A long key counts as several intents towards kIntentsMax.
  static Intent Of(std::string_view own_key);
  static std::string_view TargetOf(std::string_view own_key) { return own_key.substr(kHeadBytes); }
  static size_t WeightOf(std::string_view own_key) { return 1 + own_key.size() / 256; }

  // Returns the key of this intent for `target`, under the lock of the mark of `anchor`.
  std::string Key(std::string_view anchor, std::string_view target) const;
  bool exists() const { return length > absl::ZeroDuration(); }

  uint64_t owner = kSourceLag;
  absl::Duration length = {};
};

// The value of a command "cache.guard" or "cache.invalidate". It applies to each key of the command.
struct IntentChange {
  // Returns an empty string if nothing changes.
  std::string Encode() const;
  static IntentChange Decode(std::string_view value);

  Intent opens = {};
  Intent closes = {};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_CACHE_INTENTS_H_
