// UntypedCache: the implementation behind Cache<T> and AsyncCache<T> (cache.h), with bytes in place
// of T. Applications must not use it directly.
#ifndef VIGIL_UNTYPED_CACHE_H_
#define VIGIL_UNTYPED_CACHE_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "vigil/async.h"
#include "vigil/cache_node.h"
#include "vigil/cache_options.h"
#include "vigil/change_guard.h"
#include "vigil/duration.h"
#include "vigil/items.h"
#include "vigil/status.h"
#include "vigil/store.h"

namespace vigil {
struct CacheHandle;
class CacheService;
}  // namespace vigil

#pragma GCC visibility push(default)
namespace vigil::internal {

struct LoadedEntry {
  absl::StatusOr<std::string> value;
  CacheEntryOptions options = {};
};
// One entry for each key that the loader was given, in the same order.
using LoadedEntries = std::vector<LoadedEntry>;
// Loads `keys` and passes the entries to `loaded`. `keys` stays valid as long as `loaded` exists.
using CacheLoader =
    std::function<void(const std::vector<std::string>& keys, Done<LoadedEntries> loaded)>;

// Passes the result of `encode` to `loaded`, or kUnknown if the codec throws. The calling thread
// belongs to the source of the values, which cannot handle such an exception.
void FinishLoad(Done<LoadedEntries>& loaded,
                absl::FunctionRef<absl::StatusOr<LoadedEntries>()> encode);

// The result of an ObjectDecoder. `object` is null if the bytes do not parse.
struct DecodedObject {
  std::shared_ptr<const void> object = nullptr;
  // Returns the memory of the object. For a message that takes almost as long as decoding it.
  std::function<size_t()> space_used = nullptr;
};
// Decodes `bytes`, which it may consume, for a cache of shared objects. Each type and codec has its
// own function, whose address tells its objects from other objects of the same key.
using ObjectDecoder = DecodedObject (*)(std::string& bytes);

// A value that a read has found. A cache with an ObjectDecoder sets `object`, and any other `bytes`.
struct FoundValue {
  std::string bytes = {};
  std::shared_ptr<const void> object = nullptr;
};

class UntypedCache {
 public:
  // A callback that receives the value of the call's key number `index`. It returns false if the
  // bytes do not parse.
  using Parse = bool(size_t index, FoundValue& value);

  UntypedCache(Store& store, std::string_view name, const CacheOptions& options,
               ObjectDecoder decoder = nullptr);
  UntypedCache(CacheNode& node, std::string_view name, const CacheOptions& options,
               ObjectDecoder decoder = nullptr);

  absl::Status Get(std::string_view key, absl::FunctionRef<Parse> parse,
                   absl::FunctionRef<absl::StatusOr<std::string>(CacheEntryOptions&)> loader,
                   const std::optional<Duration>& timeout = {}) const;
  absl::Status GetIfPresent(std::string_view key, absl::FunctionRef<Parse> parse) const;
  absl::Status GetMany(Items<std::string_view> keys, absl::FunctionRef<Parse> parse,
                       CacheLoader loader, const std::optional<Duration>& timeout = {}) const;

  // --- An asynchronous read calls TryHits(), and then BeginGet() unless it may end at once.

  enum class ReadKind { kGet, kGetIfPresent, kGetMany };
  // A copy of the arguments of a read. It allocates nothing for one key of up to 128 bytes.
  class Read {
   public:
    Read(absl::Span<const std::string_view> keys, ReadKind kind,
         const std::optional<Duration>& timeout = {});

    ReadKind kind() const { return kind_; }
    size_t size() const { return size_; }
    std::string_view key(size_t index) const;
    std::optional<Duration> timeout() const {
      if (timeout_.count() < 0) return std::nullopt;
      return timeout_;
    }

   private:
    // The keys follow each other in `short_bytes_` if they fit, and otherwise in `long_bytes_`.
    std::array<char, 128> short_bytes_ = {};
    std::vector<char> long_bytes_;
    size_t first_end_ = 0;            // The offset at which the first key ends.
    std::vector<size_t> later_ends_;  // The same for the other keys.
    // These three members are packed, because a Deferred holds a Read inline (async.h).
    uint32_t size_;
    ReadKind kind_;
    std::chrono::nanoseconds timeout_{-1};  // Negative if the call has no time-out of its own.
  };
  struct Hits {
    absl::Status status = {};         // The result of the read, unless a key was missed.
    std::vector<size_t> missed = {};  // The indexes of the keys that were not hits.
    bool is_complete = false;         // True if the read needs no BeginGet().
  };
  // `at_once` is true if the read may end on the caller's thread.
  Hits TryHits(const Read& read, bool at_once, absl::FunctionRef<Parse> parse) const;
  // Reads the missed keys, and calls `done` on the callback thread. `loader` is empty for
  // kGetIfPresent.
  AsyncOperation BeginGet(const Read& read, const Hits& hits, std::function<Parse> parse,
                          CacheLoader loader, absl::AnyInvocable<void(absl::Status)> done) const;

  // --- Writes.

  absl::StatusOr<Receipt> Set(std::string_view key, LoadedEntry entry) const;
  absl::StatusOr<Receipt> Invalidate(const CacheKey& key) const;
  Deferred<Receipt> DeferSet(std::string_view key, LoadedEntry entry) const;
  Deferred<Receipt> DeferInvalidate(const CacheKey& key) const;
  absl::StatusOr<Receipt> InvalidateMany(const std::vector<CacheKey>& keys) const;
  Deferred<Receipt> DeferInvalidateMany(std::vector<CacheKey> keys) const;
  absl::StatusOr<ChangeGuard> GuardChanges(const std::vector<CacheKey>& keys, Duration limit) const;
  Deferred<ChangeGuard> DeferGuardChanges(std::vector<CacheKey> keys, Duration limit) const;
  // `key_of` is CacheKey::OfEntry or CacheKey::OfTag.
  std::vector<CacheKey> KeysOf(absl::Span<const std::string_view> items,
                               CacheKey (*key_of)(OneString, OneString)) const {
    std::vector<CacheKey> keys;
    keys.reserve(items.size());
    for (const std::string_view item : items) keys.push_back(key_of(name(), item));
    return keys;
  }

  // --- The following methods serve the Redis port, and work only on a node.

  struct Peeked {
    std::string value;
    // How long a copy of the value stays valid, unless HookedNode::ListenToKeys reports a change of
    // the entry.
    absl::Duration valid_for;
    size_t tag_count;
  };
  // As GetIfPresent, but it changes no statistics.
  absl::StatusOr<Peeked> Peek(std::string_view key) const;
  void CountAnswers(uint64_t hits, uint64_t misses) const;

  // TakeStamp() and IsCurrent() of load_stamp.h, with an encoded stamp.
  absl::StatusOr<std::string> Stamp() const;
  bool IsUnchangedSince(std::string_view stamp, std::string_view key,
                        absl::Span<const std::string> tags) const;

  struct Updated {
    Receipt receipt;
    bool was_present = false;
    int64_t sum = 0;
  };
  // Adds, increments, touches or deletes one entry, atomically on the master. `kind` is an
  // engine::CacheUpdateKind, and `number` is the increment or the time to live. A failed deletion
  // is retried in the background, like an invalidation. The other kinds are not retried.
  Deferred<Updated> DeferUpdate(std::string_view key, int64_t kind, int64_t number,
                                std::string_view value) const;

  const std::string& name() const;
  // Returns the Ack that an invalidation currently waits for.
  Ack ack() const;
  Duration source_lag() const;
  CacheStatus status() const;

 private:
  // `store` is null if `service` belongs to a CacheNode.
  UntypedCache(Store* store, const std::shared_ptr<CacheService>& service, std::string_view name,
               const CacheOptions& options, ObjectDecoder decoder);

  std::shared_ptr<const CacheHandle> handle_;
};

}  // namespace vigil::internal
#pragma GCC visibility pop

#endif  // VIGIL_UNTYPED_CACHE_H_
