// Codecs: how a Table<T> or a Cache<T> converts its values to bytes and back.
//
// Protocol Buffers messages, numbers and std::string have a codec. For another type, write a struct
// with the two functions of MessageCodec. Decode must depend only on its bytes.
//
// For a cache of shared objects (cache.h), a codec may also report the memory of an object, as
// `static size_t SpaceUsed(const T&)`. Otherwise a message counts with its SpaceUsedLong() and an
// allowance for the allocator, and any other object with its encoded size.
#ifndef VIGIL_CODEC_H_
#define VIGIL_CODEC_H_

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

#pragma GCC visibility push(default)
namespace vigil {

template <typename T>
struct MessageCodec {
  static_assert(
      requires(const T& message, std::string* bytes) { message.SerializeToString(bytes); },
      "vigil::Table<T> or Cache<T> needs a codec unless T is a Protocol Buffers message, a number "
      "or a std::string. Write Table<T, MyCodec>, with: struct MyCodec { static std::string "
      "Encode(const T&); static std::optional<T> Decode(std::string_view); };");

  // Returns the bytes of `message`. In a codec that cannot fail, Encode may return a plain
  // std::string.
  static absl::StatusOr<std::string> Encode(const T& message) {
    std::string bytes;
    if (message.IsInitialized() && message.SerializeToString(&bytes)) return bytes;
    return absl::InvalidArgumentError("the message lacks a required field, or is too large");
  }
  // Returns nullopt if the bytes do not parse.
  static std::optional<T> Decode(std::string_view bytes) {
    T message;
    if (!Parse(bytes, message)) return std::nullopt;
    return message;
  }

 private:
  // ParseFromString accepts a view only since Protocol Buffers 22. A type that merely imitates a
  // message may lack ParseFromArray.
  static bool Parse(std::string_view bytes, T& message) {
    if constexpr (requires { message.ParseFromString(bytes); }) {
      return message.ParseFromString(bytes);
    } else if constexpr (requires { message.ParseFromArray(bytes.data(), 0); }) {
      return std::in_range<int>(bytes.size()) &&
             message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
    } else {
      return message.ParseFromString(std::string(bytes));
    }
  }
};

// Stores a number as decimal text, so that Increment and Redis clients understand it.
template <typename T>
struct NumberCodec {
  static std::string Encode(T number) {
    char text[64];
    return {text, std::to_chars(text, text + sizeof text, number).ptr};
  }
  static std::optional<T> Decode(std::string_view text) {
    T number;
    const char* const end = text.data() + text.size();
    const auto [parsed, error] = std::from_chars(text.data(), end, number);
    if (error != std::errc() || parsed != end) return std::nullopt;
    return number;
  }
};

struct StringCodec {
  static std::string Encode(const std::string& text) { return text; }
  static std::optional<std::string> Decode(std::string_view text) { return std::string(text); }
};

template <typename T>
using DefaultCodec =
    std::conditional_t<std::is_same_v<T, std::string>, StringCodec,
                       std::conditional_t<std::is_arithmetic_v<T> && !std::is_same_v<T, bool>,
                                          NumberCodec<T>, MessageCodec<T>>>;

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CODEC_H_
