// CacheCodec: converts between the values of a Cache<T, Codec> (cache.h) and those of its
// UntypedCache. Applications must not use it directly.
#ifndef VIGIL_CACHE_CODEC_H_
#define VIGIL_CACHE_CODEC_H_

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/codec.h"
#include "vigil/untyped_cache.h"

#pragma GCC visibility push(default)
namespace vigil::internal {

// `type` is U if T is a std::shared_ptr<const U>, and otherwise T.
template <typename T>
struct Pointee : std::type_identity<T> {};
template <typename U>
struct Pointee<std::shared_ptr<const U>> : std::type_identity<U> {};

template <typename Codec, typename T>
concept DecodesTo = requires(std::string& bytes) {
  { Codec::Decode(bytes) } -> std::convertible_to<std::optional<T>>;
};

// A callback that converts to a Done of objects as well as to a Done of pointers. An argument in
// braces is a Result.
template <typename Result, typename Generic>
struct GenericDone {
  template <typename Argument = Result>
  void operator()(Argument result) {
    callback(std::move(result));
  }

  Generic callback;
};

template <typename T, typename Codec>
struct CacheCodec {
  // True if the callers share decoded objects. A codec of the pointer type itself treats the
  // pointer as an ordinary value.
  static constexpr bool kShares =
      !std::is_same_v<typename Pointee<T>::type, T> && !DecodesTo<Codec, T>;
  using Value = T;
  using Object = std::conditional_t<kShares, typename Pointee<T>::type, T>;

  static constexpr ObjectDecoder object_decoder() {
    if constexpr (kShares) {
      return &DecodeObject;
    } else {
      return nullptr;
    }
  }

  // Returns false if the codec cannot parse the bytes.
  static bool Parse(FoundValue& found, std::optional<T>& value) {
    if constexpr (kShares) {
      value = std::static_pointer_cast<const Object>(std::move(found.object));
    } else {
      Decode(found.bytes, value);
    }
    return value.has_value();
  }

  // Encodes the result of a loader: a T, an Object, an error, or an absl::StatusOr.
  template <typename Result>
  static absl::StatusOr<std::string> Encode(Result&& loaded) {
    if constexpr (kShares && std::is_convertible_v<Result, absl::StatusOr<T>>) {
      const absl::StatusOr<T> pointer = std::forward<Result>(loaded);
      if (!pointer.ok()) return pointer.status();
      if (*pointer == nullptr) return absl::InvalidArgumentError("the value is a null pointer");
      return Codec::Encode(**pointer);
    } else {
      absl::StatusOr<Object> object = std::forward<Result>(loaded);
      if (!object.ok()) return object.status();
      if constexpr (std::is_same_v<Codec, StringCodec>) {
        return object;
      } else {
        return Codec::Encode(*object);
      }
    }
  }

  // Encodes the result of a GetMany loader: a map, an error, or an absl::StatusOr.
  template <typename Result>
  static absl::StatusOr<LoadedEntries> EncodeMany(
      const std::vector<std::string>& keys, Result loaded,
      std::map<std::string, CacheEntryOptions>& entries) {
    if constexpr (requires { loaded.find(keys[0]); }) {
      LoadedEntries all;
      for (const std::string& key : keys) {
        const auto found = loaded.find(key);
        all.push_back({found == loaded.end()
                           ? absl::NotFoundError("the loader has not found the key")
                           : Encode(std::move(found->second)),
                       std::move(entries[key])});
      }
      return all;
    } else if constexpr (requires { loaded.value(); }) {
      if (!loaded.ok()) return loaded.status();
      return EncodeMany(keys, *std::move(loaded), entries);
    } else {
      return EncodeMany(keys, absl::StatusOr<std::map<std::string, T>>(std::move(loaded)), entries);
    }
  }

  // Returns the callback for an asynchronous loader.
  template <typename Result, typename Generic>
  static auto Callback(Generic callback) {
    if constexpr (kShares) {
      return GenericDone<Result, Generic>{std::move(callback)};
    } else {
      return Done<Result>(std::move(callback));
    }
  }

 private:
  static void Decode(std::string& bytes, std::optional<Object>& object) {
    if constexpr (std::is_same_v<Codec, StringCodec>) {
      object = std::move(bytes);
    } else {
      object = Codec::Decode(bytes);
    }
  }

  static DecodedObject DecodeObject(std::string& bytes) {
    const size_t encoded = bytes.size();
    std::optional<Object> decoded;
    Decode(bytes, decoded);
    if (!decoded) return {};
    const auto object = std::make_shared<const Object>(*std::move(decoded));
    return {object, [raw = object.get(), encoded] { return SpaceUsed(*raw, encoded); }};
  }

  static size_t SpaceUsed(const Object& object, size_t encoded) {
    if constexpr (requires { Codec::SpaceUsed(object); }) {
      return Codec::SpaceUsed(object);
    } else if constexpr (requires { object.SpaceUsedLong(); }) {
      // What a message needs beyond its encoded size is mostly small blocks. SpaceUsedLong omits the
      // allocator's overhead, which adds up to half to such a block.
      const size_t used = object.SpaceUsedLong();
      return used + (used - std::min(used, encoded)) / 2;
    } else {
      return sizeof(Object) + encoded;
    }
  }
};

// A pointer that a cache of shared objects accepts. `Convert` is the cache's CacheCodec.
template <typename Pointer, typename Convert>
concept PointerFor = Convert::kShares && std::convertible_to<Pointer, typename Convert::Value>;

}  // namespace vigil::internal
#pragma GCC visibility pop

#endif  // VIGIL_CACHE_CODEC_H_
