// Pure functions that convert option values to text and back, in the formats that vigil/options.h
// lists. The Redis port adds the formats in which redis.conf differs.
#ifndef VIGIL_INTERNAL_OPTION_TEXT_H_
#define VIGIL_INTERNAL_OPTION_TEXT_H_

#include <array>
#include <charconv>
#include <concepts>
#include <limits>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "vigil/options.h"

namespace vigil::option_text {

// --- The names of enumerators, in the order of their values.

inline auto NamesOf(Eviction) {
  return std::array{"noeviction",   "allkeys-lru",  "allkeys-lfu",     "allkeys-random",
                    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
                    "s3-fifo",      "cache-entries"};
}
inline auto NamesOf(Ack::Level) {
  return std::array{"memory",         "disk",    "replicas", "quorum",
                    "quorum-durable", "default", "in-sync",  "in-sync-durable"};
}
inline auto NamesOf(FailoverMode) { return std::array{"strict", "available"}; }
inline auto NamesOf(Fsync) { return std::array{"never", "every-second", "always"}; }
inline auto NamesOf(OnStorageFailure) { return std::array{"refuse-writes", "continue-in-memory"}; }

template <typename T>
concept Enumeration = std::is_enum_v<T>;

// --- Formatting.

inline std::string Format(const std::string& text) { return text; }
inline std::string Format(bool value) { return value ? "yes" : "no"; }
std::string Format(std::integral auto number) { return absl::StrCat(number); }
inline std::string Format(absl::Duration time) { return absl::FormatDuration(time); }
std::string Format(Enumeration auto value) {
  const auto names = NamesOf(value);
  const auto i = static_cast<size_t>(value);
  return i < names.size() ? names[i] : Format(static_cast<int>(value));
}
inline std::string Format(Ack ack) {
  return ack.level() == Ack::kReplicas ? Format(ack.replicas()) : Format(ack.level());
}
inline std::string Format(const Labels& labels) {
  return absl::StrJoin(labels, ",", absl::PairFormatter("="));
}
inline std::string Format(const std::vector<MemberAddress>& members) {
  return absl::StrJoin(members, ",", [](std::string* out, const auto& member) {
    absl::StrAppend(out, member.name, "=", member.address);
  });
}
template <typename T>
std::string Format(const std::optional<T>& value) {
  return Format(value.value_or(T{}));
}

// --- Parsing. Each Parse returns nullopt on success, or a description of the allowed values if
// `text` is invalid.

using Allowed = std::optional<std::string>;

inline Allowed Parse(const std::string& text, std::string& value) {
  value = text;
  return std::nullopt;
}

inline Allowed Parse(const std::string& text, bool& value) {
  value = text == "yes";
  return text == Format(value) ? Allowed() : "yes, no";
}

template <std::integral Number>
Allowed Parse(const std::string& text, Number& value) {
  // The units of redis.conf, and the IEC binary units (KiB, MiB, GiB).
  constexpr std::pair<const char*, Number> kUnits[] = {
      {"", 1},         {"k", 1'000},     {"kb", 1 << 10},      {"kib", 1 << 10}, {"m", 1'000'000},
      {"mb", 1 << 20}, {"mib", 1 << 20}, {"g", 1'000'000'000}, {"gb", 1 << 30},  {"gib", 1 << 30}};
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, value);
  const std::string unit = absl::AsciiStrToLower(std::string(rest, end));
  for (const auto& [name, factor] : kUnits) {
    if (error != std::errc{} || text[0] == '-' || unit != name ||
        value > std::numeric_limits<Number>::max() / factor)
      continue;
    value *= factor;
    return std::nullopt;
  }
  return "a whole number from 0 on, such as 100 or 64mb";
}

inline Allowed Parse(const std::string& text, absl::Duration& value) {
  if (absl::ParseDuration(text, &value)) return std::nullopt;
  return "a duration with its unit, such as 300ms or 1.5s";
}

template <Enumeration Enum>
Allowed Parse(const std::string& text, Enum& value) {
  const auto names = NamesOf(value);
  for (size_t i = 0; i < names.size(); ++i) {
    value = static_cast<Enum>(i);
    if (absl::AsciiStrToLower(text) == names[i]) return std::nullopt;
  }
  return absl::StrJoin(names, ", ");
}

inline Allowed Parse(const std::string& text, Ack& ack) {
  if (int replicas = 0; !Parse(text, replicas).has_value()) {
    ack = Ack::Replicas(replicas);
    return std::nullopt;
  }
  Ack::Level level = Ack::kMemory;
  Allowed allowed = Parse(text, level);
  // The word "replicas" gives no count. Map it to Replicas(0), which validation refuses.
  ack = level == Ack::kReplicas ? Ack::Replicas(0) : Ack(level);
  return allowed;
}

inline Allowed Parse(const std::string& text, Labels& labels) {
  const std::vector<std::string> pairs = absl::StrSplit(text, ',', absl::SkipEmpty());
  for (const std::string& pair : pairs) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) return "name=value,name=value,...";
    labels[pair.substr(0, equals)] = pair.substr(equals + 1);
  }
  return std::nullopt;
}

}  // namespace vigil::option_text

#endif  // VIGIL_INTERNAL_OPTION_TEXT_H_
