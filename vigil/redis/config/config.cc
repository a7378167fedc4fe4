#include "vigil/redis/config/config.h"

#include <algorithm>
#include <concepts>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/config/user_lines.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace options_as_text {
namespace {

using Words = std::vector<std::string>;

// Each kind of option has a Parse, of text that its directive has accepted, and a
// Format. These say how to read an option whose type does not.
template <typename Time>
struct Timed {
  Time& time;  // infinite is -1
  absl::Duration unit;
};
template <typename Time>
Timed<Time> In(absl::Duration unit, Time& time) {
  return {time, unit};
}
template <typename Int>
struct Priority {
  Int& value;
};
struct Port {
  std::optional<int>& value;  // none is 0
};
struct Mode {
  int& value;
};
struct OutputLimits {
  RedisServerOptions& options;
  std::string present;
};

int64_t NumberIn(const std::string& text) {
  return ParseInteger(text).value_or(0);
}

void Parse(const std::string& text, std::string& to) { to = text; }
std::string Format(const std::string& text) { return text; }

void Parse(const std::string& text, bool& to) { to = text == "yes"; }
std::string Format(bool value) { return value ? "yes" : "no"; }

template <std::integral Number>
void Parse(const std::string& text, Number& to) {
  to = static_cast<Number>(NumberIn(text));
}
template <std::integral Number>
void Parse(const std::string& text, std::optional<Number>& to) {
  Parse(text, to.emplace());
}
std::string Format(std::integral auto number) { return absl::StrCat(number); }

void Parse(const std::string& text, Words& to) {
  to = absl::StrSplit(text, ' ', absl::SkipEmpty());
}
std::string Format(const Words& words) { return absl::StrJoin(words, " "); }

template <typename Time>
void Parse(const std::string& text, Timed<Time> to) {
  to.time = text == "-1" ? absl::InfiniteDuration() : NumberIn(text) * to.unit;
}
template <typename Time>
std::string Format(Timed<Time> from) {
  if (from.time == absl::InfiniteDuration()) return "-1";
  return absl::StrCat(absl::Ceil(from.time, from.unit) / from.unit);
}

template <typename Int>
void Parse(const std::string& text, Priority<Int> to) {
  to.value = static_cast<int>(std::min<int64_t>(NumberIn(text), 1000));
}
std::string Format(Priority<int> from) { return Format(from.value); }

void Parse(const std::string& text, Port to) {
  Parse(text, to.value);
  if (to.value == 0) to.value.reset();
}
std::string Format(Port from) { return Format(from.value.value_or(0)); }

void Parse(const std::string& text, Mode to) {
  if (const int mode = std::stoi(text, nullptr, 8) & 0777) to.value = mode;
}
std::string Format(Mode from) { return absl::StrFormat("%o", from.value); }

// Calls visit(word, option) for the words of client-output-buffer-limit. Replicas are no
// clients here, so their class is left out.
void ForEachLimit(Words& words, RedisServerOptions& o, auto visit) {
  visit(words[1], o.output_bytes_max);
  visit(words[2], o.output_soft_limit.bytes);
  visit(words[3], In(absl::Seconds(1), o.output_soft_limit.time));
  visit(words[9], o.subscriber_output_bytes_max);
  visit(words[10], o.subscriber_output_soft_limit.bytes);
  visit(words[11], In(absl::Seconds(1), o.subscriber_output_soft_limit.time));
}
void Parse(const std::string& text, const OutputLimits& to) {
  Words words = absl::StrSplit(text, ' ');
  ForEachLimit(words, to.options,
               [](auto& word, auto&& option) { Parse(word, option); });
}
std::string Format(const OutputLimits& from) {
  Words words = absl::StrSplit(from.present, ' ');
  ForEachLimit(words, from.options,
               [](auto& word, auto&& option) { word = Format(option); });
  return Format(words);
}

constexpr std::pair<const char*, Ack> kAcks[] = {
    {"memory", Ack::kMemory},
    {"disk", Ack::kDisk},
    {"quorum", Ack::kQuorum},
    {"quorum-durable", Ack::kQuorumDurable}};
void Parse(const std::string& text, Ack& to) {
  to = Ack::Replicas(static_cast<int>(NumberIn(text)));
  for (const auto& [name, ack] : kAcks) to = text == name ? ack : to;
}
std::string Format(Ack from) {
  for (const auto& [name, ack] : kAcks) {
    if (from == ack) return name;
  }
  return Format(from.replicas);
}

void Parse(const std::string& text, std::optional<Eviction>& to) {
  const auto parsed = ParseOptions({{"eviction", text}});
  if (parsed.ok()) to = parsed->eviction;
}
std::string Format(const std::optional<Eviction>& from) {
  return FormatOptions({.eviction = from}).at("eviction");
}

void Parse(const std::string& text, Fsync& to) {
  to = text == "no"       ? Fsync::kNever
       : text == "always" ? Fsync::kAlways
                          : Fsync::kEverySecond;
}
std::string Format(Fsync from) {
  if (from == Fsync::kEverySecond) return "everysec";
  return from == Fsync::kAlways ? "always" : "no";
}

// --- Which directive is which option: these call visit(name, option).

template <typename Visit>
void ForEachOfPort(RedisServerOptions& o, const Config& config, Visit visit) {
  visit("bind", o.bind);
  visit("port", Port{o.port});
  visit("tls-port", Port{o.tls_port});
  visit("tls-cert-file", o.tls.certificate_file);
  visit("tls-key-file", o.tls.key_file);
  visit("tls-client-cert-file", o.tls.client_certificate_file);
  visit("tls-client-key-file", o.tls.client_key_file);
  visit("tls-ca-cert-file", o.tls.authority_file);
  visit("tls-ca-cert-dir", o.tls.authority_directory);
  visit("tls-auth-clients", o.tls.client_certificates);
  visit("unixsocket", o.unix_socket);
  visit("unixsocketperm", Mode{o.unix_socket_permissions});
  visit("io-threads", o.threads);
  visit("requirepass", o.password);
  visit("aclfile", o.acl_file);
  visit("acllog-max-len", o.acl_log_length);
  visit("protected-mode", o.protected_mode);
  visit("write-ack", o.ack);
  visit("appendonly", o.append_only);
  visit("write-timeout", In(absl::Milliseconds(1), o.write_timeout));
  visit("replica-forward-writes", o.forward_writes);
  visit("replica-serve-stale-data", o.serve_stale_data);
  visit("notify-keyspace-events", o.notify_keyspace_events);
  visit("maxclients", o.clients_max);
  visit("timeout", In(absl::Seconds(1), o.idle_timeout));
  visit("tcp-keepalive", In(absl::Seconds(1), o.tcp_keepalive));
  visit("proto-max-bulk-len", o.bulk_bytes_max);
  visit("client-query-buffer-limit", o.input_bytes_max);
  visit("client-output-buffer-limit",
        OutputLimits{o, config.Text("client-output-buffer-limit")});
  visit("slowlog-log-slower-than",
        In(absl::Microseconds(1), o.slow_log_threshold));
  visit("busy-reply-threshold", In(absl::Milliseconds(1), o.script_time_limit));
  visit("slowlog-max-len", o.slow_log_length);
  visit("hash-max-listpack-entries", o.encodings.hash_size_max);
  visit("hash-max-listpack-value", o.encodings.hash_bytes_max);
  visit("set-max-intset-entries", o.encodings.set_size_max);
  visit("zset-max-listpack-entries", o.encodings.sorted_set_size_max);
  visit("zset-max-listpack-value", o.encodings.sorted_set_bytes_max);
}

// `o` is Options or OptionChanges.
template <typename O, typename Visit>
void ForEachChangeable(O& o, Visit visit) {
  visit("maxmemory", o.max_memory);
  visit("maxmemory-policy", o.eviction);
  visit("min-replicas-to-write", o.min_replicas_to_write);
  visit("min-replicas-max-lag", In(absl::Seconds(1), o.min_replicas_max_lag));
  visit("replica-priority", Priority<decltype(o.priority)>{o.priority});
}

template <typename Visit>
void ForEachOfNode(Options& o, Visit visit) {
  ForEachChangeable(o, visit);
  visit("databases", o.databases);
  visit("appendfsync", o.fsync);
  visit("max-value-size", o.value_bytes_max);
  visit("group-name", o.group);
}

}  // namespace
}  // namespace options_as_text

namespace {

absl::Status CheckRenaming(const ConfigLine& line,
                           const acl::Dialect& dialect) {
  if (line.values.size() != 2) return line.Error("wrong number of arguments");
  const std::string name = absl::AsciiStrToLower(line.values[0]);
  if (name.find('|') != name.npos ||
      (dialect.has_command && !dialect.has_command(name)))
    return line.Error("there is no command " + name);
  return absl::OkStatus();
}

}  // namespace

Config::Config() {
  for (const Directive& each : AllDirectives())
    values_[each.name] = each.initial;
}

absl::StatusOr<Config> Config::Read(const ConfigLines& lines, bool sentinel,
                                    acl::Dialect dialect) {
  Config config;
  if (sentinel) {
    config.values_["port"] = "26379";
    config.values_["protected-mode"] = "no";
  }
  Faults faults;
  ConfigLines user_lines;
  for (const ConfigLine& line : lines) {
    const Directive* const directive = FindDirective(line.name);
    const std::string save_points = config.Text("save");
    if (line.name == "sentinel") {
      if (!sentinel)
        return line.Error("this is a sentinel's file; add --sentinel");
    } else if (line.name == "user") {
      user_lines.push_back(line);
    } else if (line.name == "rename-command") {
      if (faults.Check(CheckRenaming(line, dialect)))
        config.renamings.push_back(line);
    } else if (directive == nullptr && IsTuningOfAnotherVersion(line.name)) {
      config.of_other_versions_.insert(line.name);
    } else if (directive == nullptr) {
      faults.Check(line.Error("unknown directive"));
    } else if (const auto set = config.Set(*directive, line.values);
               !set.ok()) {
      faults.Check(line.Error(std::string(set.message())));
    } else if (line.name == "save" && !save_points.empty() &&
               !config.Text("save").empty()) {
      config.values_["save"].insert(0, save_points + " ");
    }
  }
  if (!user_lines.empty() && !config.Text("aclfile").empty())
    faults.Check(
        user_lines[0].Error("declare users either here or in the aclfile"));
  dialect.all_channels = config.grants_all_channels();
  const auto declared =
      ReadUsers(user_lines, config.Text("requirepass"), dialect);
  if (faults.Check(declared.status())) config.users = *declared;
  return faults.Or(std::move(config));
}

absl::Status Config::Set(const Directive& directive,
                         const std::vector<std::string>& values) {
  const auto parsed = directive.Parse(values, Text(directive.name));
  if (!parsed.ok()) return parsed.status();
  values_[directive.name] = *parsed;
  set_.insert(directive.name);
  return absl::OkStatus();
}

int64_t Config::Number(std::string_view name) const {
  return options_as_text::NumberIn(Text(name));
}

std::optional<Endpoint> Config::replicaof() const {
  const std::string& text = Text("replicaof");
  const size_t space = text.rfind(' ');
  if (space == std::string::npos) return std::nullopt;
  return Endpoint::Of(text.substr(0, space), text.substr(space + 1));
}

const std::string& Config::GroupPassword(bool as_replica) const {
  const std::string& master = Text("masterauth");
  const std::string& own = Text("requirepass");
  if (master.empty()) return own;
  return own.empty() || as_replica || !Text("masteruser").empty() ? master
                                                                  : own;
}

std::vector<std::string> Config::WithoutEffect() const {
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const Directive& each : AllDirectives()) {
    if (each.effect == Directive::kNone && set_.contains(each.name))
      by_reason[each.why].emplace_back(each.name);
  }
  for (const std::string& name : of_other_versions_)
    by_reason["this tunes another version of Redis, or Valkey"].push_back(name);
  std::vector<std::string> lines;
  for (const auto& [why, names] : by_reason)
    lines.push_back(absl::StrCat(absl::StrJoin(names, ", "), ": ", why));
  return lines;
}

template <typename Option>
void Config::Load(std::string_view name, Option&& option) const {
  options_as_text::Parse(Text(name), option);
}

RedisServerOptions Config::PortOptions() const {
  RedisServerOptions options;
  options_as_text::ForEachOfPort(
      options, *this, [&](const char* name, auto&& to) { Load(name, to); });
  return options;
}

Options Config::NodeOptions() const {
  Options options;
  options_as_text::ForEachOfNode(
      options, [&](const char* name, auto&& to) { Load(name, to); });
  if (Number("min-replicas-max-lag") == 0) {  // Redis' other way to turn it off
    options.min_replicas_to_write = 0;
    options.min_replicas_max_lag = Options().min_replicas_max_lag;
  }
  // Half of it is for the replicas, and half for the disk.
  options.close_timeout = 2 * absl::Seconds(std::clamp<int64_t>(
                                  Number("shutdown-timeout"), 1, 1800));
  return options;
}

void Config::Adopt(Options node, RedisServerOptions port) {
  const auto adopt = [&](const char* name, auto&& option) {
    values_.at(name) = options_as_text::Format(option);
  };
  node.eviction = node.eviction_policy();
  options_as_text::ForEachOfNode(node, adopt);
  options_as_text::ForEachOfPort(port, *this, adopt);
  set_.clear();
}

void Config::ApplyChanges(RedisServerOptions& port) const {
  options_as_text::ForEachOfPort(port, *this, [&](const char* name, auto&& to) {
    if (set_.contains(name)) Load(name, to);
  });
}

OptionChanges Config::NodeChanges() const {
  OptionChanges changes;
  options_as_text::ForEachChangeable(changes, [&](const char* name, auto&& to) {
    if (set_.contains(name)) Load(name, to);
  });
  return changes;
}

}  // namespace vigil::redis
