// CacheReader: reads the entries and marks of caches (record/cache_entry.h, record/cache_marks.h).
// A mark is the log index of an invalidation.
//
// A read of an entry without tags usually locks one shard, as a Get does. It counts as a use for
// the eviction policy, but not in the engine's statistics: caches have their own.
//
// Thread-safety: thread-safe. Lifetime: `data` outlives it.
#ifndef VIGIL_ENGINE_TRANSACTION_CACHE_READER_H_
#define VIGIL_ENGINE_TRANSACTION_CACHE_READER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/base/small_vector.h"
#include "engine/command/cache_report.h"
#include "engine/concurrency/clock.h"
#include "engine/record/cache_entry.h"
#include "engine/record/cache_marks.h"

namespace vigil::engine {

class DataSet;

// Names one version of one cache.
struct CacheId {
  uint64_t hash = 0;     // The MarkId::hash of the cache.
  uint32_t version = 0;  // See CacheEntry.
};

class CacheReader {
 public:
  // What Mark() returns while the data set is not in memory. It makes every entry count as
  // invalidated.
  static constexpr uint64_t kUnknownMark = UINT64_MAX;

  using Tags = SmallVector<uint64_t, 64>;  // An application gives an entry at most 64 tags.
  // The fields of a CacheEntry that decide whether a read may serve it.
  struct Header {
    ValueId id;  // Unknown if there is no entry.
    CacheEntry::Kind kind = CacheEntry::Kind::kTombstone;
    uint32_t version = 0;
    uint64_t load_index = 0;
    WallTime fresh_until;
    Tags tags;
  };

  explicit CacheReader(const DataSet& data) : data_(data) {}

  // Returns the entry of `key`, unless it has expired, or one of its tags or its cache was
  // invalidated after its load began. `cache` is the MarkId::hash of that cache.
  std::optional<CacheEntry> Find(std::string_view key, uint64_t cache, WallTime now) const;
  // Like Find(), for a hit: returns the id of the entry's value if the entry has a value of the
  // cache's version that is fresh at `now`, and otherwise an unknown id. Copies the value to `value`
  // unless its id is `known`. Nothing else is allocated.
  ValueId FindFresh(std::string_view key, const CacheId& cache, WallTime now, ValueId known,
                    std::string& value) const;
  // Like FindFresh(), but for an entry of any kind, version and age.
  ValueId FindValue(std::string_view key, uint64_t cache, WallTime now, ValueId known,
                    std::string& value) const;
  // Returns the header of the entry of `key`, even if the entry was invalidated. Allocates nothing.
  Header FindHeader(std::string_view key, WallTime now) const;
  // Returns the index of the last invalidation, or 0 if there was none.
  uint64_t Mark(const MarkId& mark) const;
  // Returns the index of the last invalidation of any of `tags`, or 0 if there was none.
  uint64_t MarkOfTags(absl::Span<const uint64_t> tags) const;
  // Returns true if Mark() is later than `index` only because its bucket has dropped marks. The
  // result is meant for statistics.
  bool IsMergedAfter(const MarkId& mark, uint64_t index) const;
  // Returns true if the last entry of `key` has expired, as far as this node remembers.
  bool HasExpired(std::string_view key, WallTime now) const;
  // Describes the entry of `key`. It does not count as a use. `age_of` dates a log index.
  CacheReport Inspect(std::string_view key, WallTime now,
                      absl::FunctionRef<RecordAge(uint64_t)> age_of) const;

 private:
  template <typename Choose>
  bool Read(std::string_view key, uint64_t cache, WallTime now, std::string& value,
            Choose choose) const;

  const DataSet& data_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_CACHE_READER_H_
