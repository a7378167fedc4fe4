// How databases are swapped and flushed: by entries in a database of the engine's own.
//
// The application uses *logical* numbers; cells and records carry *physical* ones. Swapping two
// databases changes the mapping between them. Flushing a database raises its floor: entries with a
// version below it no longer exist for readers, and are erased in the background. The mapping and
// the floors are ordinary entries of kOwnDatabase, so the log, the state on disk and a full sync
// carry them like any other entry.
//
//   "flush/" + the physical number, one byte    no value: the floor is the
//                                               version of the entry
//   "map"                                       the physical number of each
//                                               logical one, a byte each
//   "mirror"                                    an ExternalReplicaPhase, one byte
//   "mirror/position"                           how far the source is copied
//
//   "mark/..."                                  invalidations of caches (cache_marks.h),
//                                               and their intents (cache_intents.h)
//
// All other keys of kOwnDatabase are dedup entries (dedup_entry.h). They concern no database, and
// expire.
//
// Pure.
#ifndef VIGIL_ENGINE_RECORD_DATABASES_H_
#define VIGIL_ENGINE_RECORD_DATABASES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "vigil/operation.h"

namespace vigil::engine {

// The database for the engine's internal entries. Its number is above all of the application's.
inline constexpr uint8_t kOwnDatabase = 255;
inline constexpr int kDatabasesMax = 127;

// The protected database holds keys that are never evicted, such as those of locks and queues. It
// exists however few databases the options ask for. It is never flushed or swapped, so its logical
// and physical numbers are equal.
static_assert(kProtectedDatabase == kDatabasesMax - 1);
inline bool IsDatabase(int64_t number, int databases) {
  return (number >= 0 && number < databases) || number == kProtectedDatabase;
}
// This database holds the entries of all caches (cache_entry.h). Only cache operations can access
// it. It is never swapped, and holds no collections.
using internal::kCacheDatabase;
static_assert(kCacheDatabase == kDatabasesMax);

// Returns true if an eviction policy may choose keys of this database. A collection's pages are not
// chosen, but are freed when the collection's key is evicted.
inline bool IsEvictable(uint8_t physical) {
  return physical < kProtectedDatabase || physical == kCacheDatabase;
}

// Each database has a hidden companion that holds the pages of its collections (record/head.h). The
// companion's number has this bit set. The two databases are flushed together.
inline constexpr uint8_t kPageDatabaseBit = 128;
inline uint8_t PageDatabaseOf(uint8_t physical) { return physical | kPageDatabaseBit; }
inline uint8_t HeadDatabaseOf(uint8_t pages) { return pages ^ kPageDatabaseBit; }
// Returns true if the database holds internal entries rather than keys of the application.
inline bool IsHidden(uint8_t physical) { return physical >= kCacheDatabase; }
inline bool IsPageDatabase(uint8_t physical) {
  return physical >= kPageDatabaseBit && physical != kOwnDatabase;
}
// The key of a page begins with the id of its collection.
inline constexpr size_t kCollectionIdBytes = 8;

inline constexpr std::string_view kMapKey = "map";
inline constexpr std::string_view kFlushPrefix = "flush/";

// Whether the data are a copy of another system's. See vigil::ExternalReplicaState.
enum class ExternalReplicaPhase : uint8_t { kOff = 0, kLoading = 1, kFollowing = 2 };
inline constexpr std::string_view kExternalReplicaKey = "mirror";
// This key stores how far the other system has been copied. The position changes with every record,
// so it cannot share a key with the ExternalReplicaPhase: a change of the phase's key locks all
// shards.
inline constexpr std::string_view kSourceOffsetKey = "mirror/position";

inline ExternalReplicaPhase ExternalReplicaPhaseOf(std::string_view value) {
  return value.empty() ? ExternalReplicaPhase::kOff : static_cast<ExternalReplicaPhase>(value[0]);
}

inline std::string FlushKey(uint8_t physical) {
  return std::string(kFlushPrefix) + static_cast<char>(physical);
}

// The physical database that a key of kOwnDatabase flushes, if any.
inline std::optional<uint8_t> FlushedBy(std::string_view own_key) {
  if (own_key.size() != kFlushPrefix.size() + 1 || !own_key.starts_with(kFlushPrefix))
    return std::nullopt;
  const auto physical = static_cast<uint8_t>(own_key.back());
  // Page databases and kOwnDatabase cannot be the target of a flush entry.
  if (physical > kCacheDatabase) return std::nullopt;
  return physical;
}

// Returns true if this key of kOwnDatabase affects whole databases: the mapping, the phase of an
// external replica, or a flush.
inline bool ConcernsDatabases(std::string_view own_key) {
  return own_key == kMapKey || own_key == kExternalReplicaKey || FlushedBy(own_key).has_value();
}

// Maps physical databases back to the application's numbers.
class DatabaseNumbers {
 public:
  // `map` is the value of kMapKey. Databases that `map` does not cover keep their number.
  explicit DatabaseNumbers(std::string_view map = {}) { Set(map); }

  void Set(std::string_view map) {
    for (size_t i = 0; i < logical_.size(); ++i) logical_[i] = static_cast<uint8_t>(i);
    for (size_t i = 0; i < map.size() && i < kDatabasesMax; ++i)
      logical_[static_cast<uint8_t>(map[i])] = static_cast<uint8_t>(i);
  }
  uint8_t Logical(uint8_t physical) const { return logical_[physical]; }

 private:
  std::array<uint8_t, 256> logical_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_DATABASES_H_
