#include "vigil/c/option_lines.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "vigil/c/owner_lock.h"
#include "vigil/c/shared_directory.h"
#include "vigil/internal/option_table.h"
#include "vigil/postgres_registry.h"

namespace vigil::c {
namespace {

using option_text::Allowed;

// The version is in a comment, because the same lines are also parsed as options.
constexpr char kVersionComment[] = "# version ";
constexpr char kIdleTimeoutComment[] = "# idle_timeout ";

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
  if (name == "tls_check_host")
    return option_text::Parse(text, (tls ? *tls : tls.emplace()).check_host);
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
  if (name == "default_timeout") return "nothing, because this option applies only to calls in C++";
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

Allowed ParseSharing(const std::string& name, const std::string& text, Sharing& sharing) {
  if (name == "shared") return option_text::Parse(text, sharing.shared);
  if (name == "socket_dir") return option_text::Parse(text, sharing.socket_dir);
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
    // would silently disable persistence. Empty peers mean a private cache.
    const Allowed allowed = words.second.empty() && words.first != "peers"
                                ? "a name, a space, and a value"
                                : parse(words.first, words.second);
    if (allowed) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", i + 1, " of the options is not valid; allowed: ", *allowed));
    }
  }
  return absl::OkStatus();
}

// In a text that names no failover_mode, takeover_after selects the available mode (vigil/c.h).
void InferFailoverMode(const std::string& text, SentinelOptions& options) {
  bool names_mode = false;
  ParseLines(text, [&](const std::string& name, const std::string&) {
    names_mode |= name == "failover_mode";
    return Allowed();
  }).IgnoreError();
  if (options.takeover_after && !names_mode) options.failover_mode = FailoverMode::kAvailable;
}

// Sets the registry and its lease, if they are given.
absl::Status SetRegistry(const OptionTexts& given, [[maybe_unused]] CacheNodeOptions& options) {
  if (!given.contains("registry")) return absl::OkStatus();
#ifdef VIGIL_WITH_POSTGRES
  options.registry = PostgresRegistry(given.at("registry"));
  if (absl::Duration lease;
      given.contains("registry_lease") && !option_text::Parse(given.at("registry_lease"), lease))
    options.registry_lease = lease;
  return absl::OkStatus();
#else
  return absl::UnimplementedError("registry needs a Vigil that is built with VIGIL_BUILD_POSTGRES");
#endif
}

// `given` has the text of each option that was given, and `parsed` has those that a Node knows.
absl::StatusOr<CacheNodeOptions> ToCacheNodeOptions(OptionTexts given, const Options& parsed) {
  constexpr std::array kAllowed = {"peers",         "registry",       "registry_lease", "group",
                                   "secret",        "max_memory",     "listen",         "advertise",
                                   "close_timeout", "protected_mode", "log_descriptor"};
  for (const auto& [name, text] : given) {
    if (name.starts_with("tls_") || std::count(kAllowed.begin(), kAllowed.end(), name)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        name,
        " cannot be combined with peers or a registry, which select a node that holds only "
        "caches, in memory. Its options are socket_dir, ",
        absl::StrJoin(kAllowed, ", "), " and tls_*"));
  }
  std::vector<std::string> secrets = parsed.security.secrets;
  if (secrets.size() > 2)
    return absl::InvalidArgumentError("a node with peers or a registry takes up to two secrets");
  secrets.resize(2);
  CacheNodeOptions options{.group = parsed.group,
                           .peers = ItemsOf(given["peers"]),
                           .secret = secrets[0],
                           .second_secret = secrets[1],
                           .tls = parsed.security.tls,
                           .protected_mode = parsed.security.protected_mode,
                           .listen = parsed.listen,
                           .advertise = given["advertise"]};
  if (given.contains("max_memory")) options.max_memory = parsed.max_memory;
  if (given.contains("close_timeout")) options.close_timeout = parsed.close_timeout;
  if (absl::Status s = SetRegistry(given, options); !s.ok()) return s;
  if (absl::Status s = options.Validate(); !s.ok()) return s;
  return options;
}

// Options as text, normalized so that equivalent options of two processes compare equal.
struct ComparableOptions {
  explicit ComparableOptions(const std::string& lines) {
    Options options;
    ParseLines(lines, [&](const std::string& name, const std::string& value) {
      if (name.ends_with("secret") || name.starts_with("tls_") || name == "protected_mode" ||
          ParseOption(name, value, options))
        absl::StrAppend(&hidden[name], value, "\n");
      return Allowed();
    }).IgnoreError();
    InferFailoverMode(lines, options.sentinel);
    std::ranges::sort(options.members, {}, &MemberAddress::name);
    std::ranges::sort(options.join);
    options.data_dir = options.data_dir.empty() ? "none" : "this directory";
    shown = FormatOptions(options);
  }

  bool is_cache_node() const { return hidden.contains("peers") || hidden.contains("registry"); }
  bool is_private_cache() const {
    return !hidden.contains("registry") && hidden.contains("peers") && hidden.at("peers") == "\n";
  }

  OptionTexts shown;
  OptionTexts
      hidden;  // The security options, and the options that this version's Node does not know.
};

}  // namespace

absl::StatusOr<Options> ParseOptionLines(const std::string& text) {
  Options options;
  const absl::Status parsed =
      ParseLines(text, [&](const std::string& name, const std::string& value) {
        return ParseOption(name, value, options);
      });
  if (!parsed.ok()) return parsed;
  InferFailoverMode(text, options.sentinel);
  return options;
}

absl::Status CheckOptionFile(const std::string& text) {
  return ParseLines(text, [](const std::string& name, const std::string& value) -> Allowed {
    if (name.ends_with("secret") || name == "registry") return std::nullopt;
    if (value.starts_with('#') || absl::StrContains(value, " #") || absl::StrContains(value, "\t#"))
      return "a comment only on a line of its own";
    if (value.find_first_of("\"'=") == 0) return "a name, a space, and a value without quotes or =";
    return std::nullopt;
  });
}

absl::StatusOr<CacheOptions> ParseCacheLines(const std::string& text) {
  CacheOptions options;
  const std::map<std::string, Duration*> periods = {
      {"ttl", &options.ttl},
      {"stale_while_revalidate", &options.stale_while_revalidate},
      {"stale_if_error", &options.stale_if_error},
      {"not_found_ttl", &options.not_found_ttl},
      {"timeout", &options.timeout.emplace(absl::Seconds(5))},
      {"abandon_load_after", &options.abandon_load_after},
      {"max_staleness", &options.max_staleness},
      {"source_lag", &options.source_lag}};
  const absl::Status valid =
      ParseLines(text, [&](const std::string& name, const auto& value) -> Allowed {
        if (name == "ack") return option_text::Parse(value, options.ack);
        if (name == "once_per_group") return option_text::Parse(value, options.once_per_group);
        if (name == "jitter")
          return absl::SimpleAtod(value, &options.jitter) ? Allowed() : "0 to 1";
        const auto period = periods.find(name);
        if (period == periods.end()) return "the options that vigil/c.h lists for vigil_cache_open";
        absl::Duration parsed;
        Allowed allowed = option_text::Parse(value, parsed);
        *period->second = parsed;
        return allowed;
      });
  if (!valid.ok()) return valid;
  return options;
}

absl::StatusOr<NodeConfig> NodeConfig::Of(const std::string& text) {
  NodeConfig config;
  config.lines = absl::StrCat(kVersionComment, VIGIL_VERSION "\n");
  config.spawner_version = VersionOf(text);
  std::string of_host;
  OptionTexts given;
  absl::Status valid = ParseLines(text, [&](const std::string& name, std::string value) {
    if (name == "idle_timeout" || name == "open_timeout") of_host = name;
    if (name == of_host || name == "shared" || name == "socket_dir")
      return ParseSharing(name, value, config.sharing);
    given[name] = value;
    if (name.starts_with("tls_") && name.ends_with("_file"))
      value = std::filesystem::absolute(value);
    if (name != "log_descriptor") absl::StrAppend(&config.lines, name, " ", value, "\n");
    if (name == "peers" || name == "registry" || name == "advertise") return Allowed();
    if (absl::Duration lease; name == "registry_lease") return option_text::Parse(value, lease);
    return ParseOption(name, value, config.options);
  });
  InferFailoverMode(text, config.options.sentinel);
  if (!valid.ok()) return valid;
  absl::StrAppend(&config.lines, kIdleTimeoutComment,
                  absl::FormatDuration(config.sharing.idle_timeout), "\n");
  if (given.contains("registry_lease") && !given.contains("registry"))
    return absl::InvalidArgumentError("registry_lease is only for a node with a registry");
  if (given.contains("peers") || given.contains("registry")) {
    const absl::StatusOr<CacheNodeOptions> options = ToCacheNodeOptions(given, config.options);
    if (!options.ok()) return options.status();
    config.cache_node = *options;
  } else if (given.contains("advertise")) {
    return absl::InvalidArgumentError("advertise is only for a node with peers or a registry");
  } else if (valid = config.options.Validate(); !valid.ok()) {
    return valid;
  }
  if (!of_host.empty() && !config.sharing.shared)
    return absl::InvalidArgumentError(of_host + " is only for a shared node");
  std::string& data_dir = config.options.data_dir;
  if (!data_dir.empty() && !config.sharing.socket_dir.empty())
    return absl::InvalidArgumentError("socket_dir is only for a node without a data_dir");
  std::string& dir = data_dir.empty() ? config.sharing.socket_dir : data_dir;
  if (dir.empty() && config.sharing.shared)
    return absl::InvalidArgumentError(
        "a shared node needs a data_dir, or a socket_dir if it is a cache or is to store nothing");
  if (dir.empty()) return config;
  const absl::StatusOr<std::string> made =
      config.sharing.shared ? MakeSharedDirectory(dir) : MakeDataDir(dir);
  if (!made.ok()) return made.status();
  config.dir = dir = *made;
  return config;
}

std::string NodeConfig::HostLines() const {
  return absl::StrCat(lines, options.data_dir.empty() ? "socket_dir " : "data_dir ", dir,
                      "\nshared yes\nidle_timeout ", absl::FormatDuration(sharing.idle_timeout),
                      "\n");
}

void NodeConfig::Warn(const std::string& text) const {
  if (options.logger) return options.logger(LogSeverity::kWarning, text);
  const std::string line = "vigil: " + text + "\n";
  std::ignore = write(STDERR_FILENO, line.data(), line.size());
}

std::string VersionOf(const std::string& lines) {
  absl::string_view rest = lines;
  if (!absl::ConsumePrefix(&rest, kVersionComment)) return "unknown";
  return std::string(rest.substr(0, rest.find('\n')));
}

std::string IdleTimeoutOf(const std::string& lines) {
  for (absl::string_view line : absl::StrSplit(lines, '\n')) {
    if (absl::ConsumePrefix(&line, kIdleTimeoutComment)) return std::string(line);
  }
  return "";
}

Ack DefaultAckOf(const std::string& lines) {
  Ack ack = Ack::kDefault;
  ParseLines(lines, [&](const std::string& name, const std::string& value) {
    return name == "default_ack" ? option_text::Parse(value, ack) : Allowed();
  }).IgnoreError();
  return ack;
}

absl::StatusOr<std::vector<std::string>> CompareOptions(const std::string& owners_lines,
                                                        const std::string& others_lines) {
  ComparableOptions owners(owners_lines), others(others_lines);
  if (owners.is_cache_node() != others.is_cache_node())
    return OtherNodeError(owners.is_cache_node() ? "the option peers or registry"
                                                 : "no option peers or registry");
  // A private cache would confirm writes that the group never gets. The reverse does no harm.
  if (owners.is_private_cache() && !others.is_private_cache()) return OtherNodeError("empty peers");
  std::vector<std::string> differences;
  for (const auto& [name, text] : owners.shown) {
    if (others.shown[name] == text) continue;
    differences.push_back(absl::StrCat(name, " '", text, "', not '", others.shown[name], "'"));
    if (name == "group" || name == "node_id" || name == "data_dir")
      return OtherNodeError(differences.back());
  }
  for (const auto& [name, text] : others.hidden) owners.hidden.try_emplace(name);
  for (const auto& [name, text] : owners.hidden) {
    if (others.hidden[name] != text) differences.push_back("another value of " + name);
  }
  return differences;
}

absl::Status OtherNodeError(const std::string& difference) {
  return absl::UnavailableError(
      absl::StrCat("the directory is in use by another node, which has ", difference,
                   ". Give each node its own directory, or end the other node's processes"));
}

}  // namespace vigil::c
