#include "vigil/c/option_lines.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "vigil/internal/former_names.h"
#include "vigil/internal/option_table.h"

namespace vigil::c {
namespace {

using option_text::Allowed;

std::vector<std::string> ItemsOf(const std::string& list) {
  std::vector<std::string> items = absl::StrSplit(list, ',', absl::SkipEmpty());
  for (std::string& item : items) absl::StripAsciiWhitespace(&item);
  return items;
}

Allowed ParseMembers(const std::string& list, Options& options) {
  options.members.clear();
  for (const std::string& item : ItemsOf(list)) {
    const size_t equals = item.find('=');
    if (equals == std::string::npos) return "name=host:port,name=host:port,...";
    options.members.push_back(
        {item.substr(0, equals), item.substr(equals + 1)});
  }
  return std::nullopt;
}

Allowed ParseAutopilot(const std::string& text, Options& options) {
  bool on = false;
  const Allowed allowed = option_text::Parse(text, on);
  options.autopilot = on ? std::optional(AutopilotOptions{}) : std::nullopt;
  return allowed;
}

Allowed ParseLogDescriptor(const std::string& text, Options& options) {
  int descriptor = 0;
  const Allowed allowed = option_text::Parse(text, descriptor);
  options.logger = [descriptor](LogSeverity severity, std::string_view words) {
    constexpr std::array kSeverities = {"debug ", "notice ", "warning "};
    std::string line = kSeverities.at(static_cast<size_t>(severity));
    std::ranges::replace(line.append(words), '\n', ' ');
    line += '\n';
    std::ignore = write(descriptor, line.data(), line.size());
  };
  return allowed;
}

// The table has no rows for the security, and only shows the lists and the autopilot.
Allowed ParseOption(const std::string& name, const std::string& text,
                    Options& options) {
  constexpr std::pair<const char*, std::string TlsOptions::*> kTlsFiles[] = {
      {"tls_certificate_file", &TlsOptions::certificate_file},
      {"tls_key_file", &TlsOptions::key_file},
      {"tls_ca_file", &TlsOptions::ca_file}};
  std::optional<TlsOptions>& tls = options.security.tls;
  for (const auto& [its_name, file] : kTlsFiles) {
    if (name == its_name)
      return option_text::Parse(text, (tls ? *tls : tls.emplace()).*file);
  }
  if (name == "tls_optional")
    return option_text::Parse(text, (tls ? *tls : tls.emplace()).optional);
  if (name == "secret")
    return option_text::Parse(text, options.security.secrets.emplace_back());
  if (name == "members") return ParseMembers(text, options);
  if (name == "autopilot") return ParseAutopilot(text, options);
  if (name == "log_descriptor") return ParseLogDescriptor(text, options);
  if (name == "join") {
    options.join = ItemsOf(text);
    return std::nullopt;
  }
  Allowed allowed = "the name of an option, a space, and its value";
  OptionChanges unused;
  ForEachOption(options, unused,
                [&]<typename Member>(const OptionRow<Member>& row) {
                  if (row.name() != name) return;
                  auto value = row.Placeholder();
                  allowed = option_text::Parse(text, value);
                  row.member = std::move(value);
                });
  return allowed;
}

// Without what two processes may spell differently.
OptionTexts ComparableTexts(Options options) {
  std::ranges::sort(options.members, {}, &MemberAddress::name);
  std::ranges::sort(options.join);
  options.data_dir.clear();
  return FormatOptions(options);
}

}  // namespace

absl::StatusOr<Options> ParseOptionLines(const std::string& text) {
  Options options;
  std::vector<std::string> lines = absl::StrSplit(text, '\n');
  for (size_t i = 0; i < lines.size(); ++i) {
    absl::StripAsciiWhitespace(&lines[i]);
    if (lines[i].empty() || lines[i].starts_with('#')) continue;
    std::pair<std::string, std::string> words =
        absl::StrSplit(lines[i], absl::MaxSplits(absl::ByAnyChar(" \t"), 1));
    absl::StripAsciiWhitespace(&words.second);
    UpdateSpelling(words.first, words.second);
    // An empty value is most likely a variable that was not set, and would turn a disk off.
    const Allowed allowed =
        words.second.empty() ? "a name, a space, and a value"
                             : ParseOption(words.first, words.second, options);
    if (allowed) {
      return absl::InvalidArgumentError(absl::StrCat(
          "line ", i + 1, " of the options is not valid; allowed: ", *allowed));
    }
  }
  return options;
}

absl::Status CheckSameOptions(const std::string& owners_lines,
                              const std::string& others_lines) {
  const absl::StatusOr<Options> owners = ParseOptionLines(owners_lines),
                                others = ParseOptionLines(others_lines);
  if (!owners.ok()) return owners.status();
  if (!others.ok()) return others.status();
  std::vector<std::string> differences;
  const OptionTexts texts = ComparableTexts(*others);
  for (const auto& [name, text] : ComparableTexts(*owners)) {
    if (texts.at(name) != text)
      differences.push_back(
          absl::StrCat(name, " '", text, "', not '", texts.at(name), "'"));
  }
  if (owners->security.secrets != others->security.secrets)
    differences.push_back("other secrets");
  if (owners->security.tls != others->security.tls)
    differences.push_back("other options for TLS");
  if (differences.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("another process has this data_dir open with ",
                   absl::StrJoin(differences, "; "),
                   ". Give all its processes the same options; to change one, "
                   "stop them all first"));
}

}  // namespace vigil::c
