#include "vigil/c/option_lines.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "vigil/c/owner_lock.h"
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
    options.members.push_back({item.substr(0, equals), item.substr(equals + 1)});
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

// Parses one option. The security options, the lists and the autopilot are handled here, because
// the option table (option_table.h) cannot parse them.
Allowed ParseOption(const std::string& name, const std::string& text, Options& options) {
  constexpr std::pair<const char*, std::string TlsOptions::*> kTlsFiles[] = {
      {"tls_certificate_file", &TlsOptions::certificate_file},
      {"tls_key_file", &TlsOptions::key_file},
      {"tls_ca_file", &TlsOptions::ca_file}};
  std::optional<TlsOptions>& tls = options.security.tls;
  for (const auto& [its_name, file] : kTlsFiles) {
    if (name == its_name) return option_text::Parse(text, (tls ? *tls : tls.emplace()).*file);
  }
  if (name == "tls_optional")
    return option_text::Parse(text, (tls ? *tls : tls.emplace()).optional);
  if (name == "protected_mode") return option_text::Parse(text, options.security.protected_mode);
  if (name == "secret") return option_text::Parse(text, options.security.secrets.emplace_back());
  constexpr std::pair<const char*, ClientAccess> kClientSecrets[] = {
      {"read_only_secret", ClientAccess::kReadOnly},
      {"read_write_secret", ClientAccess::kReadWrite},
      {"admin_secret", ClientAccess::kAdmin}};
  for (const auto& [its_name, access] : kClientSecrets) {
    if (name != its_name) continue;
    options.security.clients.push_back({text, access});
    return std::nullopt;
  }
  if (name == "members") return ParseMembers(text, options);
  if (name == "autopilot") return ParseAutopilot(text, options);
  if (name == "log_descriptor") return ParseLogDescriptor(text, options);
  if (name == "join") {
    options.join = ItemsOf(text);
    return std::nullopt;
  }
  Allowed allowed = "the name of an option, a space, and its value";
  OptionChanges unused;
  ForEachOption(options, unused, [&]<typename Member>(const OptionRow<Member>& row) {
    if (row.name() != name) return;
    auto value = row.Placeholder();
    allowed = option_text::Parse(text, value);
    row.member = std::move(value);
  });
  return allowed;
}

// Returns the options as text, normalized so that equivalent options of two processes compare
// equal.
OptionTexts ComparableTexts(Options options) {
  std::ranges::sort(options.members, {}, &MemberAddress::name);
  std::ranges::sort(options.join);
  options.data_dir = options.data_dir.empty() ? "none" : "this directory";
  return FormatOptions(options);
}

Allowed ParseSharing(const std::string& name, const std::string& text, Sharing& sharing) {
  if (name == "shared") return option_text::Parse(text, sharing.shared);
  if (name == "socket_dir") return option_text::Parse(text, sharing.socket_dir);
  if (name == "revision") return option_text::Parse(text, sharing.revision);
  absl::Duration& time = name == "idle_timeout" ? sharing.idle_timeout : sharing.open_timeout;
  const absl::Duration least = absl::Milliseconds(name == "idle_timeout" ? 100 : 0);
  if (absl::ParseDuration(text, &time) && time >= least) return std::nullopt;
  return "a time from " + absl::FormatDuration(least) + " to inf";
}

// Calls `parse(name, value)` for each option.
absl::Status ParseLines(const std::string& text, auto parse) {
  std::vector<std::string> lines = absl::StrSplit(text, '\n');
  for (size_t i = 0; i < lines.size(); ++i) {
    absl::StripAsciiWhitespace(&lines[i]);
    if (lines[i].empty() || lines[i].starts_with('#')) continue;
    std::pair<std::string, std::string> words =
        absl::StrSplit(lines[i], absl::MaxSplits(absl::ByAnyChar(" \t"), 1));
    absl::StripAsciiWhitespace(&words.second);
    // Refuse an empty value. It most likely comes from an unset variable, and an empty data_dir
    // would silently disable persistence.
    const Allowed allowed =
        words.second.empty() ? "a name, a space, and a value" : parse(words.first, words.second);
    if (allowed) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", i + 1, " of the options is not valid; allowed: ", *allowed));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Options> ParseOptionLines(const std::string& text) {
  Options options;
  const absl::Status parsed =
      ParseLines(text, [&](const std::string& name, const std::string& value) {
        return ParseOption(name, value, options);
      });
  if (!parsed.ok()) return parsed;
  return options;
}

absl::StatusOr<NodeConfig> NodeConfig::Of(const std::string& text) {
  NodeConfig config;
  std::string of_host;
  absl::Status valid = ParseLines(text, [&](const std::string& name, std::string value) {
    if (name == "revision" || name == "idle_timeout" || name == "open_timeout") of_host = name;
    if (name == of_host || name == "shared" || name == "socket_dir")
      return ParseSharing(name, value, config.sharing);
    if (name.starts_with("tls_") && name.ends_with("_file"))
      value = std::filesystem::absolute(value);
    if (name != "log_descriptor") absl::StrAppend(&config.lines, name, " ", value, "\n");
    return ParseOption(name, value, config.options);
  });
  valid.Update(config.options.Validate());
  if (!valid.ok()) return valid;
  if (!of_host.empty() && !config.sharing.shared)
    return absl::InvalidArgumentError(of_host + " is only for a shared node");
  std::string& data_dir = config.options.data_dir;
  if (!data_dir.empty() && !config.sharing.socket_dir.empty())
    return absl::InvalidArgumentError("socket_dir is only for a node without a data_dir");
  std::string& dir = data_dir.empty() ? config.sharing.socket_dir : data_dir;
  if (dir.empty() && config.sharing.shared)
    return absl::InvalidArgumentError(
        "a shared node needs a data_dir, or a socket_dir if it is to store nothing");
  if (dir.empty()) return config;
  const absl::StatusOr<std::string> made = MakeDataDir(dir);
  if (!made.ok()) return made.status();
  config.dir = dir = *made;
  return config;
}

std::string NodeConfig::HostLines() const {
  return absl::StrCat(lines, options.data_dir.empty() ? "socket_dir " : "data_dir ", dir,
                      "\nshared yes\nrevision ", sharing.revision, "\nidle_timeout ",
                      absl::FormatDuration(sharing.idle_timeout), "\n");
}

absl::Status CheckSameOptions(const std::string& owners_lines, const std::string& others_lines) {
  const absl::StatusOr<Options> owners = ParseOptionLines(owners_lines),
                                others = ParseOptionLines(others_lines);
  if (!owners.ok()) return owners.status();
  if (!others.ok()) return others.status();
  std::vector<std::string> differences;
  const OptionTexts texts = ComparableTexts(*others);
  for (const auto& [name, text] : ComparableTexts(*owners)) {
    if (texts.at(name) != text)
      differences.push_back(absl::StrCat(name, " '", text, "', not '", texts.at(name), "'"));
  }
  const auto is_same = [](const ClientSecret& a, const ClientSecret& b) {
    return a.secret == b.secret && a.access == b.access;
  };
  if (owners->security.secrets != others->security.secrets ||
      !std::ranges::equal(owners->security.clients, others->security.clients, is_same))
    differences.push_back("other secrets");
  if (owners->security.tls != others->security.tls) differences.push_back("other options for TLS");
  if (owners->security.protected_mode != others->security.protected_mode)
    differences.push_back("another protected_mode");
  if (differences.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("another process has this data_dir open with ", absl::StrJoin(differences, "; "),
                   ". Give all its processes the same options; to change one, raise the option "
                   "revision, too, and restart a host that runs in the foreground"));
}

}  // namespace vigil::c
