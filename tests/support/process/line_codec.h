// The line protocol between a process and its children: one message a line, a verb and its fields,
// separated by tabs. A field may hold any bytes. A message is a struct that names its verb, and its
// fields if it has any:
//
//   struct Dump {
//     static constexpr std::string_view kVerb = "dump";
//     std::string path;
//     auto Fields() { return std::tie(path); }
//   };
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_LINE_CODEC_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_LINE_CODEC_H_

#include <charconv>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"

namespace vigil::process {

// Turns any bytes into text without tabs and newlines, and back.
inline std::string Escape(std::string_view raw) {
  return absl::Utf8SafeCEscape({raw.data(), raw.size()});
}
inline bool Unescape(std::string_view text, std::string& raw) {
  return absl::CUnescape({text.data(), text.size()}, &raw);
}

inline std::vector<std::string_view> SplitAtTabs(std::string_view line) {
  std::vector<std::string_view> parts;
  for (size_t tab; (tab = line.find('\t')) != std::string_view::npos;) {
    parts.push_back(line.substr(0, tab));
    line.remove_prefix(tab + 1);
  }
  parts.push_back(line);
  return parts;
}

template <typename Field>
std::string FormatField(const Field& field) {
  if constexpr (std::is_same_v<Field, std::string>) {
    return Escape(field);
  } else if constexpr (std::is_same_v<Field, absl::Duration>) {
    return absl::FormatDuration(field);
  } else if constexpr (std::is_enum_v<Field>) {
    return std::to_string(static_cast<int>(field));
  } else {
    return std::to_string(field);
  }
}

template <typename Field>
bool ParseField(std::string_view text, Field& field) {
  if constexpr (std::is_same_v<Field, std::string>) {
    return Unescape(text, field);
  } else if constexpr (std::is_same_v<Field, absl::Duration>) {
    return absl::ParseDuration(std::string(text), &field);
  } else if constexpr (std::is_same_v<Field, bool>) {
    field = text == "1";
    return field || text == "0";
  } else if constexpr (std::is_enum_v<Field>) {
    int number = 0;
    if (!ParseField(text, number)) return false;
    field = static_cast<Field>(number);
    return true;
  } else {
    const char* end = text.data() + text.size();
    const auto [rest, error] = std::from_chars(text.data(), end, field);
    return error == std::errc() && rest == end;
  }
}

namespace internal {

template <typename Message>
auto FieldsOf(Message& message) {
  if constexpr (std::is_empty_v<Message>) {
    return std::tuple<>();
  } else {
    return message.Fields();
  }
}

// Calls `handler` if `parts` are a message of the type that it takes.
template <typename Handler, typename Message>
bool TryHandler(const std::vector<std::string_view>& parts, const Handler& handler,
                void (Handler::*)(const Message&) const) {
  if (parts[0] != Message::kVerb) return false;
  Message message;
  const auto parse = [&](auto&... field) {
    [[maybe_unused]] size_t next = 1;
    return parts.size() == 1 + sizeof...(field) && (ParseField(parts[next++], field) && ...);
  };
  if (!std::apply(parse, FieldsOf(message))) return false;
  handler(message);
  return true;
}

}  // namespace internal

// Returns the line of a message, without a newline.
template <typename Message>
std::string Encode(Message message) {
  std::string line(Message::kVerb);
  std::apply([&](auto&... field) { ((line += '\t' + FormatField(field)), ...); },
             internal::FieldsOf(message));
  return line;
}

// Decodes `line`, and calls the handler of its message. Each handler is a lambda that takes a
// `const Message&` and returns nothing. kInvalidArgument shows a line that no handler takes.
template <typename... Handlers>
absl::Status Dispatch(std::string_view line, const Handlers&... handlers) {
  const std::vector<std::string_view> parts = SplitAtTabs(line);
  if ((internal::TryHandler(parts, handlers, &Handlers::operator()) || ...))
    return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrFormat("not a message: \"%s\"", line.substr(0, 200)));
}

// The same where only one type of message may come.
template <typename Message>
absl::StatusOr<Message> Decode(std::string_view line) {
  Message decoded;
  const absl::Status status = Dispatch(line, [&](const Message& message) { decoded = message; });
  if (!status.ok()) return status;
  return decoded;
}

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_LINE_CODEC_H_
