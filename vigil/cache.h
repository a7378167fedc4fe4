// Cache<T>: a read-through cache that the nodes of a group share. Reads do not wait for the group.
//
//   vigil::Cache<Product> products(*node, "products", {.ttl = 10min, .stale_if_error = 1h});
//
//   absl::StatusOr<Product> product = products.Get("42", [&] { return db.ReadProduct(42); });
//
//   auto guard = products.GuardChange("42");  // See change_guard.h.
//   if (!guard.ok()) return guard.status();
//   if (db.UpdateProduct(42, ...).ok()) guard->Finish().IgnoreError();
//
// On a node, a hit is a read of local memory. A miss runs the loader and returns its value at once.
// The value reaches the other nodes in the background. While the master is unreachable, the node
// keeps loaded values locally. So a Get on a node never waits for a message or fails because of the
// group, unless once_per_group is set. A Client reads from the master. If the master does not
// answer within a second, or a shorter default_timeout, the client behaves like a node that is cut
// off. After each pause of a second, one call waits for the master again.
//
// The promise: after Invalidate has returned OK, no node that is in sync serves the old value. No
// other node serves it for longer than CacheOptions::max_staleness. The price is that a node
// without a quorum reloads each key that often. Once a node has applied an invalidation, it does
// not even serve the old value as a stale one. The node on which Invalidate is called applies it at
// once. docs/caching.md lists the exceptions.
//
// T is a Protocol Buffers message, a number or a std::string; other types need a codec (codec.h).
// A stored value that the codec cannot parse is a miss. So is one of another CacheOptions::version.
//
// Each hit copies and decodes its value. For messages and large strings, share the objects instead:
//
//   vigil::Cache<std::shared_ptr<const Product>> products(*node, "products");
//
// A node then remembers decoded objects, within Options::max_object_memory, and a repeated hit
// costs the same for any value. The codec is that of Product, and the stored bytes and the promise
// are the same. Loaders and Set may pass a Product or a smart pointer to one; a null pointer is
// kInvalidArgument. An object that a caller holds stays valid, even after the store is destroyed.
// The store releases its objects under no lock, during reads and in its own destructor. An object's
// destructor may call the cache, whose loads and writes fail once the store is closing.
//
// A Cache is a handle, which is cheap to copy. Handles with the same name on one store share their
// statistics. If their versions are equal, they also share their entries and loads. A name has 1 to
// 128 bytes, and no control characters. A store has at most 1,024 names in use. If the name or an
// option is out of range, each call is kInvalidArgument. Entries are not keys: no Get, Scan or
// Watch of the store finds them.
//
// Thread-safety: thread-safe. Lifetime: the store outlives every call.
#ifndef VIGIL_CACHE_H_
#define VIGIL_CACHE_H_

#include <array>
#include <concepts>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/async.h"
#include "vigil/cache_codec.h"
#include "vigil/cache_node.h"
#include "vigil/cache_options.h"
#include "vigil/change_guard.h"
#include "vigil/codec.h"
#include "vigil/items.h"
#include "vigil/status.h"
#include "vigil/store.h"
#include "vigil/transaction.h"
#include "vigil/untyped_cache.h"

#pragma GCC visibility push(default)
namespace vigil {

// Invalidates entries of one cache as part of a transaction or procedure. An invalidation takes
// effect only when the transaction is applied, even in this process. If the transaction fails, the
// invalidation is not kept for a retry. The transaction must declare the CacheKey of each
// invalidation.
//
//   node->Update({"price:42", products.key("42")}, [&](vigil::Transaction& t) {
//     t.Set("price:42", "990").IgnoreError();
//     return products.In(t).Invalidate("42");
//   });
//
// Thread-safety and lifetime: the same as for the transaction.
class CacheInTransaction {
 public:
  // Use this constructor where no Cache object is available, such as in a procedure. The
  // transaction waits for `ack`, by default a quorum. A quorum Ack includes every node in sync.
  CacheInTransaction(Transaction& transaction, OneString name, Ack ack = Ack::kDefault,
                     Duration source_lag = absl::ZeroDuration())
      : transaction_(transaction), name_(name), ack_(ack), source_lag_(source_lag) {}

  absl::Status Invalidate(OneString key) const;
  absl::Status InvalidateTag(OneString tag) const;
  absl::Status Clear() const;

 private:
  Transaction& transaction_;
  std::string name_;
  Ack ack_;
  Duration source_lag_;
};

template <typename T, typename Codec = DefaultCodec<typename internal::Pointee<T>::type>>
class Cache {
  static_assert(sizeof(Codec) > 0);  // Makes a missing codec the first compiler error.
  using Convert = internal::CacheCodec<T, Codec>;

 public:
  // The type that the codec converts: T itself, or in a cache of shared objects, what T points to.
  using Object = typename Convert::Object;
  // One value for each key of a call, in the order of the keys. A key that was not found has
  // nullopt.
  using Values = std::vector<std::optional<T>>;
  // The result of a GetMany loader. A key that the loader omits counts as not found.
  using Loaded = std::map<std::string, T>;
  // The options that a GetMany loader may set for its entries, by key. The loader receives an empty
  // map.
  using EntryOptions = std::map<std::string, CacheEntryOptions>;

  Cache(Store& store, OneString name, const CacheOptions& options = {})
      : cache_(store, name, options, Convert::object_decoder()) {}
  // All calls work on a CacheNode, except In(), because a CacheNode has no transactions.
  Cache(CacheNode& node, OneString name, const CacheOptions& options = {})
      : cache_(node, name, options, Convert::object_decoder()) {}

  // Returns the value of `key`. After a miss it calls loader() or loader(CacheEntryOptions&), which
  // returns a T or an absl::StatusOr<T>. The loader runs on this thread, under no lock, and may
  // call the store and the cache. Callers of this process that miss the key meanwhile wait for that
  // load, and share its value or its error. If that error is kCancelled or kDeadlineExceeded, they
  // share a new load instead: one runs its loader, and the others wait within their time-outs. An
  // error is not cached, except for kNotFound with CacheOptions::not_found_ttl. A value above
  // Options::max_value_bytes, or with entry options that are out of range, is returned, but it is not
  // cached. A value whose copies for all replicas exceed 16 MiB is cached only in this process. An exception from the loader
  // propagates to this caller, unless it is a std::exception and a stale value covers the failure.
  // This call waits for its own loader even within stale_while_revalidate. `timeout` replaces
  // CacheOptions::timeout for this call. With zero or less, the call waits for no other caller.
  //   kDeadlineExceeded    the load of another caller did not end within the time-out; it goes on
  //   kUnknown             the loader of another caller threw an exception
  //   kFailedPrecondition  this thread is in the loader of this key, even in another fiber; or in
  //                        the body of a transaction
  //   kInvalidArgument     the key is too long
  //   kDataLoss            the codec cannot parse the value that was just loaded
  //   kCancelled           the store is closing
  //   others               those of the loader and of the codec
  template <typename Loader>
  absl::StatusOr<T> Get(OneString key, Loader&& loader,
                        const std::optional<Duration>& timeout = {}) const {
    std::optional<T> value;
    absl::Status status = cache_.Get(
        key, [&](size_t, auto& found) { return Convert::Parse(found, value); },
        [&](CacheEntryOptions& entry) {
          if constexpr (std::invocable<Loader&, CacheEntryOptions&>) {
            return Convert::Encode(loader(entry));
          } else {
            return Convert::Encode(loader());
          }
        },
        timeout);
    if (!status.ok()) return status;
    return *std::move(value);
  }

  // Returns the value of `key` if the cache has one that is not stale; otherwise kNotFound. It
  // neither loads nor waits for a load.
  absl::StatusOr<T> GetIfPresent(OneString key) const {
    std::optional<T> value;
    absl::Status status =
        cache_.GetIfPresent(key, [&](size_t, auto& found) { return Convert::Parse(found, value); });
    if (!status.ok()) return status;
    return *std::move(value);
  }

  // Like Get, for several keys. Calls the loader once, for all missing keys that nobody else is
  // loading. That call is loader(const std::vector<std::string>& keys) or loader(keys,
  // EntryOptions&), and returns a Loaded or an absl::StatusOr<Loaded>. The loader is called again
  // if a load of another caller turns out to be outdated, or must be repeated as in Get. If any
  // key has an error other than kNotFound, returns the first such error.
  template <typename Loader>
  absl::StatusOr<Values> GetMany(Items<std::string_view> keys, Loader&& loader,
                                 const std::optional<Duration>& timeout = {}) const {
    Values values(keys.size());
    absl::Status status = cache_.GetMany(
        keys, [&](size_t i, auto& found) { return Convert::Parse(found, values[i]); },
        [&](const std::vector<std::string>& missing, Done<internal::LoadedEntries> loaded) {
          EntryOptions entries;
          if constexpr (std::invocable<Loader&, decltype(missing), EntryOptions&>) {
            loaded(Convert::EncodeMany(missing, loader(missing, entries), entries));
          } else {
            loaded(Convert::EncodeMany(missing, loader(missing), entries));
          }
        },
        timeout);
    if (!status.ok()) return status;
    return values;
  }

  // --- Guarded changes (change_guard.h). Call these before the source changes, and make the change
  // only if they return OK. It must take effect within `limit`, which may be up to an hour. The call
  // waits for a quorum, even with a weaker CacheOptions::ack.
  //   kUnavailable        there is no group, or no quorum. The call does not wait if the store knows that
  //   kResourceExhausted  too many intents are open (docs/caching.md)
  //   kUnimplemented      a node of the group still runs version 0.8
  //   kInvalidArgument    the limit is out of range, or the items are too long or too many for one write
  //   others              those of a write
  absl::StatusOr<ChangeGuard> GuardChange(OneString key,
                                          Duration limit = ChangeGuard::kDefaultLimit) const {
    return cache_.GuardChanges({this->key(key)}, limit);
  }
  // Guards what key(), tag() and all() name, for any caches of this store:
  //   products.GuardChanges({products.key("42"), pages.tag("shop")})
  absl::StatusOr<ChangeGuard> GuardChanges(const std::vector<CacheKey>& items,
                                           Duration limit = ChangeGuard::kDefaultLimit) const {
    return cache_.GuardChanges(items, limit);
  }

  // --- Writes. Call them after the source has changed. Each takes effect in this process at once,
  // whatever it returns, and then waits for CacheOptions::ack.
  //
  // An error of the group (kUnavailable, kDeadlineExceeded and the others of a write) means that
  // other nodes may still serve the old value. The store then keeps the invalidation in memory, and
  // delivers it when it can. The call does not wait if the store knows that too few members are in
  // reach. A Set that fails is kept as an invalidation of its key. But if the codec throws, the
  // caller gets the exception, and Set has no effect.

  // Replaces the value, and discards the loads of the key that have begun on any node. If another
  // write begins before this Set has returned OK, the two may be applied in either order. So use
  // Invalidate if the source of a key can change twice at about the same time.
  absl::StatusOr<Receipt> Set(OneString key, const Object& value,
                              const CacheEntryOptions& entry = {}) const {
    return cache_.Set(key, {Codec::Encode(value), entry});
  }
  absl::StatusOr<Receipt> Set(OneString key, internal::PointerFor<Convert> auto value,
                              const CacheEntryOptions& entry = {}) const {
    return cache_.Set(key, {Convert::Encode(std::move(value)), entry});
  }
  // Invalidate, InvalidateTag and Clear discard the matching entries, and the loads of those
  // entries that have begun on any node. They succeed even when Options::max_memory is reached.
  // Their cost does not depend on the number of entries.
  absl::StatusOr<Receipt> Invalidate(OneString key) const {
    return cache_.Invalidate(this->key(key));
  }
  absl::StatusOr<Receipt> InvalidateTag(OneString tag) const {
    return cache_.Invalidate(this->tag(tag));
  }
  absl::StatusOr<Receipt> Clear() const { return cache_.Invalidate(all()); }
  // These act like Invalidate or InvalidateTag for each item, but send one write for several hundred
  // items. Each write may wait for CacheOptions::timeout. The receipt is that of the last write, and
  // is empty for an empty list. After an error of the group, the store keeps all items that the group
  // has not confirmed. An item that is too long is kInvalidArgument, but the others are invalidated.
  absl::StatusOr<Receipt> InvalidateMany(Items<std::string_view> keys) const {
    return cache_.InvalidateMany(cache_.KeysOf(keys, CacheKey::OfEntry));
  }
  absl::StatusOr<Receipt> InvalidateTags(Items<std::string_view> tags) const {
    return cache_.InvalidateMany(cache_.KeysOf(tags, CacheKey::OfTag));
  }

  // --- Transactions. Declare key() for Invalidate, tag() for InvalidateTag and all() for Clear.
  CacheInTransaction In(Transaction& transaction) const {
    return {transaction, name(), cache_.ack(), cache_.source_lag()};
  }
  CacheKey key(OneString key) const { return CacheKey::OfEntry(name(), key); }
  CacheKey tag(OneString tag) const { return CacheKey::OfTag(name(), tag); }
  CacheKey all() const { return CacheKey::OfCache(name()); }

  const std::string& name() const { return cache_.name(); }
  // Returns the statistics of this cache in this process. They also appear in NodeStatus::caches.
  CacheStatus status() const { return cache_.status(); }
  AsyncCache<T, Codec> async() const { return AsyncCache<T, Codec>(cache_); }

 private:
  internal::UntypedCache cache_;
};

// Non-blocking versions of the calls of a Cache (see async.h).
//
//   // `db` must outlive the load, which can end after the Get.
//   auto product = co_await products.async().Get("42", [&db](vigil::Done<Product> loaded) {
//     db.ReadProduct(42, std::move(loaded));
//   });
//
// A loader is called on the callback thread, where it should start the load and return. The loader
// must later call `loaded` once. It may do so on any thread, even after the store was destroyed.
// The entry options stay valid until then. If `loaded` is destroyed without being called, the
// caller gets kAborted, and another caller runs its own loader. If the loader or the codec throws,
// the callers get kUnknown.
//
// Within CacheOptions::stale_while_revalidate, a Get calls the loader, and answers with the old
// value as soon as that call returns, unless the loader has already called `loaded`. (A blocking
// Get waits for the reload.) So whatever the load uses later must outlive the Get. In particular,
// the load must not refer to the loader object or to the local variables of an awaiting coroutine.
//
// A plain co_await of a hit on a node continues at once, on the caller's thread (coroutine.h).
//
// Blocking and asynchronous calls share their loads. The time-out and Cancel() also end the wait for
// the call's own loader. The loaded value is still cached when it arrives.
template <typename T, typename Codec = DefaultCodec<typename internal::Pointee<T>::type>>
class AsyncCache {
  using Blocking = Cache<T, Codec>;
  using Convert = internal::CacheCodec<T, Codec>;

 public:
  using Object = typename Blocking::Object;
  using Values = typename Blocking::Values;
  using Loaded = typename Blocking::Loaded;
  using EntryOptions = typename Blocking::EntryOptions;

  // Calls loader(Done<T> loaded) or loader(CacheEntryOptions&, Done<T> loaded). In a cache of shared
  // objects, a loader may also take a Done<Object>, and that of GetMany a Done of a map of objects.
  template <std::copy_constructible Loader>
  Deferred<T> Get(OneString key, Loader loader, const std::optional<Duration>& timeout = {}) const {
    auto load = [loader = std::move(loader)](const std::vector<std::string>&,
                                             Done<internal::LoadedEntries> loaded) mutable {
      const auto entry = std::make_shared<CacheEntryOptions>();
      auto encode = Convert::template Callback<T>(
          [entry, loaded = std::move(loaded)](auto value) mutable -> void {
            internal::FinishLoad(loaded, [&] {
              return internal::LoadedEntries{{Convert::Encode(std::move(value)), *entry}};
            });
          });
      if constexpr (std::invocable<Loader&, CacheEntryOptions&, decltype(encode)>) {
        loader(*entry, std::move(encode));
      } else {
        loader(std::move(encode));
      }
    };
    return Defer<T>({{key}, ReadKind::kGet, timeout}, std::move(load));
  }
  Deferred<T> GetIfPresent(OneString key) const {
    return Defer<T>({{key}, ReadKind::kGetIfPresent}, nullptr);
  }
  // Calls loader(keys, Done<Loaded> loaded) or loader(keys, EntryOptions&, Done<Loaded> loaded).
  // `keys` stays valid until `loaded` is called.
  template <std::copy_constructible Loader>
  Deferred<Values> GetMany(Items<std::string_view> keys, Loader loader,
                           const std::optional<Duration>& timeout = {}) const {
    auto load = [loader = std::move(loader)](const std::vector<std::string>& missing,
                                             Done<internal::LoadedEntries> loaded) mutable {
      const auto entries = std::make_shared<EntryOptions>();
      auto encode = Convert::template Callback<Loaded>(
          [&missing, entries, loaded = std::move(loaded)](auto values) mutable -> void {
            internal::FinishLoad(
                loaded, [&] { return Convert::EncodeMany(missing, std::move(values), *entries); });
          });
      if constexpr (std::invocable<Loader&, decltype(missing), EntryOptions&, decltype(encode)>) {
        loader(missing, *entries, std::move(encode));
      } else {
        loader(missing, std::move(encode));
      }
    };
    return Defer<Values>({keys, ReadKind::kGetMany, timeout}, std::move(load));
  }

  Deferred<ChangeGuard> GuardChange(OneString key,
                                    Duration limit = ChangeGuard::kDefaultLimit) const {
    return cache_.DeferGuardChanges({CacheKey::OfEntry(cache_.name(), key)}, limit);
  }
  Deferred<ChangeGuard> GuardChanges(std::vector<CacheKey> items,
                                     Duration limit = ChangeGuard::kDefaultLimit) const {
    return cache_.DeferGuardChanges(std::move(items), limit);
  }

  Deferred<Receipt> Set(OneString key, const Object& value,
                        const CacheEntryOptions& entry = {}) const {
    return cache_.DeferSet(key, {Codec::Encode(value), entry});
  }
  Deferred<Receipt> Set(OneString key, internal::PointerFor<Convert> auto value,
                        const CacheEntryOptions& entry = {}) const {
    return cache_.DeferSet(key, {Convert::Encode(std::move(value)), entry});
  }
  Deferred<Receipt> Invalidate(OneString key) const {
    return cache_.DeferInvalidate(CacheKey::OfEntry(cache_.name(), key));
  }
  Deferred<Receipt> InvalidateTag(OneString tag) const {
    return cache_.DeferInvalidate(CacheKey::OfTag(cache_.name(), tag));
  }
  Deferred<Receipt> Clear() const {
    return cache_.DeferInvalidate(CacheKey::OfCache(cache_.name()));
  }
  Deferred<Receipt> InvalidateMany(Items<std::string_view> keys) const {
    return cache_.DeferInvalidateMany(cache_.KeysOf(keys, CacheKey::OfEntry));
  }
  Deferred<Receipt> InvalidateTags(Items<std::string_view> tags) const {
    return cache_.DeferInvalidateMany(cache_.KeysOf(tags, CacheKey::OfTag));
  }

 private:
  friend Blocking;
  using Read = internal::UntypedCache::Read;
  using ReadKind = internal::UntypedCache::ReadKind;

  explicit AsyncCache(internal::UntypedCache cache) : cache_(std::move(cache)) {}

  // Collects the values of a read whose result is a `Result`, which is T or Values.
  template <typename Result>
  class Collector {
    static constexpr bool kIsMany = std::is_same_v<Result, Values>;

   public:
    explicit Collector(size_t count) {
      if constexpr (kIsMany) values_.resize(count);
    }
    bool Parse(size_t index, internal::FoundValue& found) {
      return Convert::Parse(found, values_[index]);
    }
    absl::StatusOr<Result> Take(const absl::Status& status) {
      if (!status.ok()) return status;
      if constexpr (kIsMany) {
        return std::move(values_);
      } else {
        return *std::move(values_[0]);
      }
    }

   private:
    std::conditional_t<kIsMany, Values, std::array<std::optional<T>, 1>> values_;
  };

  // A hit that ends at once allocates nothing, so `load` becomes a CacheLoader only after a miss.
  template <typename Result, typename Load>
  Deferred<Result> Defer(Read read, Load load) const {
    auto begin = [cache = cache_, read = std::move(read), load = std::move(load)](
                     Done<Result> done, bool at_once) -> AsyncOperation {
      Collector<Result> local(read.size());
      const auto hits = cache.TryHits(read, at_once,
                                      [&](size_t i, auto& found) { return local.Parse(i, found); });
      if (hits.is_complete) {
        done(local.Take(hits.status));
        return {};
      }
      const auto values = std::make_shared<Collector<Result>>(std::move(local));
      return cache.BeginGet(
          read, hits, [values](size_t i, auto& found) { return values->Parse(i, found); },
          hits.missed.empty() ? internal::CacheLoader() : internal::CacheLoader(load),
          [values, done = std::move(done)](const absl::Status& status) mutable {
            if (done) done(values->Take(status));
          });
    };
    return Deferred<Result>(std::in_place, std::move(begin));
  }

  internal::UntypedCache cache_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CACHE_H_
