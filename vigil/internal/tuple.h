// Not part of the API: how handles turn arguments into bytes, and bytes into results. The
// format is that of engine/record/tuple.h.
//
// Times and durations are milliseconds, rounded up; the infinite ones are the ends of
// int64_t. A struct takes part by naming its members:
//
//   static auto Members(auto& self) { return std::tie(self.member, self.score); }
#ifndef VIGIL_INTERNAL_TUPLE_H_
#define VIGIL_INTERNAL_TUPLE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "absl/time/time.h"

#pragma GCC visibility push(default)
namespace vigil::internal {

void Pack(std::string& out, int64_t value);
void Pack(std::string& out, double value);
void Pack(std::string& out, std::string_view value);
void Pack(std::string& out, absl::Duration value);
void Pack(std::string& out, absl::Time value);

template <typename T>
void Pack(std::string& out, const T& value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    Pack(out, static_cast<int64_t>(value));
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    Pack(out, std::string_view(value));
  } else if constexpr (std::is_base_of_v<absl::Duration, T>) {
    Pack(out, absl::Duration(value));
  } else if constexpr (requires { T::Members(value); }) {
    Pack(out, T::Members(value));
  } else if constexpr (requires { value.has_value(); }) {
    Pack(out, value.has_value());
    if (value) Pack(out, *value);
  } else if constexpr (requires { value.begin(); }) {
    for (const auto& item : value) {
      Pack(out, true);
      Pack(out, item);
    }
    Pack(out, false);
  } else {
    std::apply([&](const auto&... each) { (Pack(out, each), ...); }, value);
  }
}

// Each removes its value from the front of `in`.
void Unpack(std::string_view& in, int64_t& value);
void Unpack(std::string_view& in, double& value);
void Unpack(std::string_view& in, std::string& value);
void Unpack(std::string_view& in, absl::Duration& value);
void Unpack(std::string_view& in, absl::Time& value);

template <typename T>
void Unpack(std::string_view& in, T& value) {
  [[maybe_unused]] const auto integer = [&] {
    int64_t next = 0;
    Unpack(in, next);
    return next;
  };
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    value = static_cast<T>(integer());
  } else if constexpr (requires { T::Members(value); }) {
    auto members = T::Members(value);
    Unpack(in, members);
  } else if constexpr (requires { value.has_value(); }) {
    if (integer() != 0) Unpack(in, value.emplace());
  } else if constexpr (requires { value.begin(); }) {
    while (integer() != 0) {
      typename T::value_type item{};
      Unpack(in, item);
      value.push_back(std::move(item));
    }
  } else {
    std::apply([&](auto&... each) { (Unpack(in, each), ...); }, value);
  }
}

}  // namespace vigil::internal
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_TUPLE_H_
