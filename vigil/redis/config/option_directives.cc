// Maps directives to options. The directives for the port's options are listed here. The directives
// for the node's options are listed in vigil/internal/option_table.h.
#include <algorithm>
#include <concepts>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "engine/base/sprintf.h"
#include "vigil/internal/option_table.h"
#include "vigil/internal/option_text.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace directives {
namespace {

using Words = std::vector<std::string>;

constexpr absl::Duration kSecond = absl::Seconds(1);
constexpr absl::Duration kMillisecond = absl::Milliseconds(1);
constexpr absl::Duration kMicrosecond = absl::Microseconds(1);

// Load() sets an option from text that Directive::Parse has accepted. Store() converts the option
// back to text. Most options use Vigil's usual text format. The overloads below handle the rest.
template <typename T>
void Load(const Type&, const std::string& text, T& option) {
  option_text::Parse(text, option);  // A bool becomes true only if the text is "yes".
}
template <typename T>
void Store(const Type&, const T& option, std::string& text) {
  text = option_text::Format(option);
}

template <std::derived_from<absl::Duration> T>
void Load(const Type& type, const std::string& text, T& time) {
  const int64_t count = ParseInteger(text).value_or(0);
  time = count == -1 ? absl::InfiniteDuration() : count * type.unit;
}
template <std::derived_from<absl::Duration> T>
void Store(const Type& type, const T& time, std::string& text) {
  const bool infinite = time == absl::InfiniteDuration();
  text = std::to_string(infinite ? -1 : absl::Ceil(time, type.unit) / type.unit);
}

// An octal file mode of 0 leaves the option at its default.
void Load(const Type& type, const std::string& text, int& number) {
  if (type.kind != Type::kOctal) {
    option_text::Parse(text, number);
  } else if (const int mode = std::stoi(text, nullptr, 8) & 0777) {
    number = mode;
  }
}
void Store(const Type& type, int number, std::string& text) {
  text = type.kind == Type::kOctal ? Sprintf("%o", number) : option_text::Format(number);
}

void Load(const Type&, const std::string& text, Words& words) {
  words = absl::StrSplit(text, ' ', absl::SkipEmpty());
}
void Store(const Type&, const Words& words, std::string& text) { text = absl::StrJoin(words, " "); }

void Load(const Type&, const std::string& text, Fsync& fsync) {
  fsync = text == "no" ? Fsync::kNever : text == "always" ? Fsync::kAlways : Fsync::kEverySecond;
}
void Store(const Type&, Fsync fsync, std::string& text) {
  text = fsync == Fsync::kNever ? "no" : fsync == Fsync::kAlways ? "always" : "everysec";
}

// The text "0" stands for nullopt, as in `port 0`.
template <typename T>
void Load(const Type& type, const std::string& text, std::optional<T>& option) {
  option.reset();
  if (text != "0") Load(type, text, option.emplace());
}
template <typename T>
void Store(const Type& type, const std::optional<T>& option, std::string& text) {
  Store(type, option.value_or(T{}), text);
}

// Calls visit(type, word, option) for each limit in client-output-buffer-limit. The class "slave"
// is skipped, because Vigil's replicas are not clients of the Redis port.
void ForEachLimit(Words& words, auto& port, auto visit) {
  visit(kBytes, words[1], port.max_output_bytes);
  visit(kBytes, words[2], port.output_soft_limit.bytes);
  visit(Time(kSecond, 0), words[3], port.output_soft_limit.time);
  visit(kBytes, words[9], port.max_subscriber_output_bytes);
  visit(kBytes, words[10], port.subscriber_output_soft_limit.bytes);
  visit(Time(kSecond, 0), words[11], port.subscriber_output_soft_limit.time);
}
void Load(const Type&, const std::string& text, RedisServerOptions& port) {
  Words words = absl::StrSplit(text, ' ');
  ForEachLimit(words, port,
               [](const Type& type, auto& word, auto& limit) { Load(type, word, limit); });
}
void Store(const Type&, const RedisServerOptions& port, std::string& text) {
  Words words = absl::StrSplit(text, ' ');
  ForEachLimit(words, port,
               [](const Type& type, auto& word, auto& limit) { Store(type, limit, word); });
  text = absl::StrJoin(words, " ");
}

// Calls each(directive, option) for the options of the port.
void ForEachOfPort(RedisServerOptions& o, auto each) {
  // This wrapper lets the braced lists below convert to Directive.
  const auto visit = [&](const Directive& directive, auto& option) { each(directive, option); };
  // clang-format off
  visit({"bind", kWords, "* -::*", kAtStart}, o.bind);
  visit({"port", kPort, "6379", kAtStart}, o.port);
  visit({"tls-port", kPort, "0", kAtStart}, o.tls_port);
  visit({"tls-cert-file", kText, "", kLive}, o.tls.certificate_file);
  visit({"tls-key-file", kText, "", kLive}, o.tls.key_file);
  visit({"tls-client-cert-file", kText, "", kLive}, o.tls.client_certificate_file);
  visit({"tls-client-key-file", kText, "", kLive}, o.tls.client_key_file);
  visit({"tls-ca-cert-file", kText, "", kLive}, o.tls.ca_file);
  visit({"tls-ca-cert-dir", kText, "", kLive}, o.tls.ca_directory);
  visit({"tls-auth-clients", Choice("no, yes, optional"), "yes", kAtStart},
        o.tls.client_certificates);
  visit({"unixsocket", kText, "", kAtStart}, o.unix_socket);
  visit({"unixsocketperm", {Type::kOctal}, "700", kAtStart}, o.unix_socket_permissions);
  visit({"io-threads", Number(0, 128), "0", kAtStart}, o.threads);
  visit({"requirepass", kText, "", kLive}, o.password);
  visit({"aclfile", kText, "", kAtStart}, o.acl_file);
  visit({"acllog-max-len", Number(0, INT64_MAX), "128", kLive}, o.acl_log_length);
  visit({"protected-mode", kFlag, "yes", kLive}, o.protected_mode);
  visit({"write-ack", Choice("memory, disk, quorum, quorum-durable, 1, 2, 3, 4, 5, 6"),
         "memory", kLive}, o.ack);
  visit({"appendonly", kFlag, "no", kLive}, o.append_only);
  visit({"write-timeout", Time(kMillisecond, 1), "5000", kLive}, o.write_timeout);
  visit({"replica-forward-writes", kFlag, "no", kLive}, o.forward_writes);
  visit({"replica-serve-stale-data", kFlag, "yes", kLive}, o.serve_stale_data);
  visit({"notify-keyspace-events", kText, "", kLive}, o.notify_keyspace_events);
  visit({"maxclients", Number(1), "10000", kLive}, o.max_clients);
  visit({"timeout", Time(kSecond, 0), "0", kLive}, o.idle_timeout);
  visit({"tcp-keepalive", Time(kSecond, 0), "300", kLive}, o.tcp_keepalive);
  visit({"proto-max-bulk-len", kBytes, "536870912", kLive}, o.max_bulk_bytes);
  visit({"client-query-buffer-limit", kBytes, "1073741824", kLive}, o.max_input_bytes);
  visit({"client-output-buffer-limit", kOwn,
         "normal 1073741824 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", kLive}, o);
  visit({"slowlog-log-slower-than", Time(kMicrosecond, -1, INT64_MAX), "10000", kLive},
        o.slow_log_threshold);
  visit({"busy-reply-threshold", Time(kMillisecond, 0), "5000", kLive}, o.script_time_limit);
  visit({"slowlog-max-len", Number(0, INT64_MAX), "128", kLive}, o.slow_log_length);
  visit({"hash-max-listpack-entries", kBytes, "512", kLive}, o.encodings.max_hash_entries);
  visit({"hash-max-listpack-value", kBytes, "64", kLive}, o.encodings.max_hash_value_bytes);
  visit({"set-max-intset-entries", kBytes, "512", kLive}, o.encodings.max_intset_entries);
  visit({"set-max-listpack-entries", kBytes, "128", kLive}, o.encodings.max_set_entries);
  visit({"set-max-listpack-value", kBytes, "64", kLive}, o.encodings.max_set_value_bytes);
  visit({"zset-max-listpack-entries", kBytes, "128", kLive}, o.encodings.max_sorted_set_entries);
  visit({"zset-max-listpack-value", kBytes, "64", kLive}, o.encodings.max_sorted_set_value_bytes);
  // clang-format on
}

// Calls each(directive, row) for the options of the node that have a directive.
void ForEachOfNode(Options& options, OptionChanges& changes, auto each) {
  ForEachOption(options, changes, [&](const auto& row) {
    const auto& [name, type, initial] = row.directive;
    if (!name.empty()) each(Directive{name, type, initial, row.change ? kLive : kAtStart}, row);
  });
}

}  // namespace
}  // namespace directives

std::vector<Directive> OptionDirectives() {
  std::vector<Directive> all;
  const auto add = [&](const Directive& each, auto&) { all.push_back(each); };
  RedisServerOptions port;
  Options node;
  OptionChanges changes;
  directives::ForEachOfPort(port, add);
  directives::ForEachOfNode(node, changes, add);
  return all;
}

RedisServerOptions Config::PortOptions() const {
  RedisServerOptions options;
  directives::ForEachOfPort(options, [&](const Directive& each, auto& option) {
    directives::Load(each.type, Text(each.name), option);
  });
  return options;
}

Options Config::NodeOptions() const {
  // A server follows its redis.conf: write-ack and replica-serve-stale-data.
  Options options{.default_ack = Ack::kMemory, .max_staleness = absl::InfiniteDuration()};
  OptionChanges unused;
  directives::ForEachOfNode(options, unused, [&](const Directive& each, auto& row) {
    directives::Load(each.type, Text(each.name), row.member);
  });
  options.priority = std::min(options.priority, kPriorityMax);
  if (Number("min-replicas-max-lag") == 0) {  // In Redis, a lag of 0 disables the check.
    options.min_replicas_to_write = 0;
    options.min_replicas_max_lag = Options().min_replicas_max_lag;
  }
  // Set close_timeout to twice shutdown-timeout. Redis' directive limits the wait for replicas, and
  // a closing node spends only half of close_timeout on that wait, and the rest on the disk.
  options.close_timeout =
      2 * absl::Seconds(std::clamp<int64_t>(Number("shutdown-timeout"), 1, 1800));
  return options;
}

void Config::Adopt(Options node, RedisServerOptions port) {
  node.eviction = node.eviction_policy();
  OptionChanges unused;
  directives::ForEachOfNode(node, unused, [&](const Directive& each, auto& row) {
    directives::Store(each.type, row.member, values_.at(each.name));
  });
  directives::ForEachOfPort(port, [&](const Directive& each, auto& option) {
    directives::Store(each.type, option, values_.at(each.name));
  });
  set_.clear();
}

void Config::ApplyChanges(RedisServerOptions& port) const {
  directives::ForEachOfPort(port, [&](const Directive& each, auto& option) {
    if (was_set(each.name)) directives::Load(each.type, Text(each.name), option);
  });
}

OptionChanges Config::NodeChanges() const {
  Options unused;
  OptionChanges changes;
  directives::ForEachOfNode(unused, changes, [&](const Directive& each, auto& row) {
    if (row.change && was_set(each.name))
      directives::Load(each.type, Text(each.name), row.change->emplace(row.Placeholder()));
  });
  if (changes.priority > kPriorityMax) changes.priority = kPriorityMax;
  return changes;
}

}  // namespace vigil::redis
