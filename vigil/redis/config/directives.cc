#include "vigil/redis/config/directives.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace directives {
namespace {

using Words = std::vector<std::string>;

constexpr char kOwnLog[] = "Vigil's log has checkpoints of its own; RDB files have one form";
constexpr char kFailedDisk[] = "a server whose disk has failed always refuses writes";
constexpr char kEncodings[] = "values do not have Redis' encodings";
constexpr char kBackground[] =
    "expiry, rehashing and the freeing of memory pace themselves, in the background";
constexpr char kEviction[] = "eviction has fixed parameters, and evicts only keys, on the master";
constexpr char kOwnProtocol[] = "replication has Vigil's own protocol";
constexpr char kReplicas[] = "a replica takes no writes of its own";
constexpr char kSystem[] = "this is left to the system and its supervisor";
constexpr char kNotHere[] = "Vigil has no such feature";
constexpr char kTls[] =
    "TLS has keys without a pass phrase, and OpenSSL's defaults for sessions and key exchange";
constexpr char kNoCluster[] = "there is no Redis Cluster; a proxy can shard keys over groups";

// All directives that are not in OptionDirectives().
constexpr Directive kOthers[] = {
    // --- Clients
    {"acl-pubsub-default", Choice("allchannels, resetchannels"), "resetchannels", kLive},
    {"tls-protocols", kWords, "", kAtStart},
    {"tls-ciphers", kText, "", kAtStart},
    {"tls-ciphersuites", kText, "", kAtStart},
    {"tls-prefer-server-ciphers", kFlag, "no", kAtStart},
    {"tls-replication", kFlag, "no", kAtStart},
    // --- Data
    {"dir", kText, ".", kAtStart},
    {"save", kOwn, "", kLive},
    {"dbfilename", kText, "dump.rdb", kAtStart},
    {"appenddirname", kText, "appendonlydir", kAtStart},
    {"aof-load-truncated", kFlag, "yes", kAtStart},
    {"appendfilename", kText, "appendonly.aof", kAtStart},
    // --- Replication
    {"replicaof", kOwn, "", kAtStart},
    {"masteruser", kText, "", kLive},
    {"masterauth", kText, "", kLive},
    {"replica-announce-ip", kText, "", kLive},
    {"replica-announce-port", kPort, "0", kLive},
    {"replica-announced", kFlag, "yes", kAtStart},
    {"shutdown-timeout", Number(0), "10", kAtStart},
    {"shutdown-on-sigint", kWords, "default", kLive},
    {"shutdown-on-sigterm", kWords, "default", kLive},
    // --- The process
    {"daemonize", kFlag, "no", kAtStart},
    {"supervised", Choice("upstart, systemd, auto, no"), "no", kAtStart},
    {"pidfile", kText, "", kAtStart},
    {"logfile", kText, "", kAtStart},
    {"loglevel", Choice("debug, verbose, notice, warning, nothing"), "notice", kLive},
    {"syslog-enabled", kFlag, "no", kAtStart},
    {"syslog-ident", kText, "redis", kAtStart},
    {"syslog-facility",
     Choice("user, local0, local1, local2, local3, local4, local5, local6, local7"), "local0",
     kAtStart},
    {"latency-monitor-threshold", Number(0), "0", kLive},
    // --- Directives that only Vigil has
    {"group-secret", kText, "", kAtStart},
    {"initial-members", kOwn, "", kAtStart},
    {"metrics-port", kPort, "0", kAtStart},
    // --- Directives that have no effect or are refused
    {"aof-disable-auto-gc", kFlag, "no", kNone, kOwnLog},
    {"aof-rewrite-incremental-fsync", kFlag, "yes", kNone, kOwnLog},
    {"aof-timestamp-enabled", kFlag, "no", kNone, kOwnLog},
    {"aof-use-rdb-preamble", kFlag, "yes", kNone, kOwnLog},
    {"auto-aof-rewrite-min-size", kBytes, "67108864", kNone, kOwnLog},
    {"auto-aof-rewrite-percentage", kBytes, "100", kNone, kOwnLog},
    {"no-appendfsync-on-rewrite", kFlag, "no", kNone, kOwnLog},
    {"rdb-del-sync-files", kFlag, "no", kNone, kOwnLog},
    {"rdb-save-incremental-fsync", kFlag, "yes", kNone, kOwnLog},
    {"rdbchecksum", kFlag, "yes", kNone, kOwnLog},
    {"rdbcompression", kFlag, "yes", kNone, kOwnLog},
    {"sanitize-dump-payload", kText, "no", kNone, kOwnLog},
    {"stop-writes-on-bgsave-error", kFlag, "yes", kNone, kFailedDisk},
    {"replica-ignore-disk-write-errors", kFlag, "no", kNone, kFailedDisk},
    {"propagation-error-behavior", kWords, "ignore", kNone, kFailedDisk},
    {"hll-sparse-max-bytes", kBytes, "3000", kNone, kEncodings},
    {"list-compress-depth", kBytes, "0", kNone, kEncodings},
    {"list-max-listpack-size", Number(INT32_MIN), "-2", kNone, kEncodings},
    {"stream-node-max-bytes", kBytes, "4096", kNone, kEncodings},
    {"stream-node-max-entries", kBytes, "100", kNone, kEncodings},
    {"hz", kBytes, "10", kNone, kBackground},
    {"dynamic-hz", kFlag, "yes", kNone, kBackground},
    {"activerehashing", kFlag, "yes", kNone, kBackground},
    {"active-expire-effort", kBytes, "1", kNone, kBackground},
    {"activedefrag", kFlag, "no", kNone, kBackground},
    {"active-defrag-cycle-max", kBytes, "25", kNone, kBackground},
    {"active-defrag-cycle-min", kBytes, "1", kNone, kBackground},
    {"active-defrag-ignore-bytes", kBytes, "104857600", kNone, kBackground},
    {"active-defrag-max-scan-fields", kBytes, "1000", kNone, kBackground},
    {"active-defrag-threshold-lower", kBytes, "10", kNone, kBackground},
    {"active-defrag-threshold-upper", kBytes, "100", kNone, kBackground},
    {"jemalloc-bg-thread", kFlag, "yes", kNone, kBackground},
    {"lazyfree-lazy-eviction", kFlag, "no", kNone, kBackground},
    {"lazyfree-lazy-expire", kFlag, "no", kNone, kBackground},
    {"lazyfree-lazy-server-del", kFlag, "no", kNone, kBackground},
    {"lazyfree-lazy-user-del", kFlag, "no", kNone, kBackground},
    {"lazyfree-lazy-user-flush", kFlag, "no", kNone, kBackground},
    {"replica-lazy-flush", kFlag, "no", kNone, kBackground},
    {"lfu-decay-time", kBytes, "1", kNone, kEviction},
    {"lfu-log-factor", kBytes, "10", kNone, kEviction},
    {"maxmemory-samples", kBytes, "5", kNone, kEviction},
    {"maxmemory-eviction-tenacity", kBytes, "10", kNone, kEviction},
    {"maxmemory-clients", kText, "0", kRefused, kEviction},
    {"replica-ignore-maxmemory", kFlag, "yes", kNone, kEviction},
    {"repl-backlog-size", kBytes, "1048576", kNone, kOwnProtocol},
    {"repl-backlog-ttl", kBytes, "3600", kNone, kOwnProtocol},
    {"repl-disable-tcp-nodelay", kFlag, "no", kNone, kOwnProtocol},
    {"repl-diskless-load", kWords, "disabled", kNone, kOwnProtocol},
    {"repl-diskless-sync", kFlag, "yes", kNone, kOwnProtocol},
    {"repl-diskless-sync-delay", kBytes, "5", kNone, kOwnProtocol},
    {"repl-diskless-sync-max-replicas", kBytes, "0", kNone, kOwnProtocol},
    {"repl-ping-replica-period", kBytes, "10", kNone, kOwnProtocol},
    {"repl-timeout", kBytes, "60", kNone, kOwnProtocol},
    {"replica-read-only", kFlag, "yes", kNone, kReplicas},
    {"tcp-backlog", kBytes, "511", kNone, kSystem},
    {"bind-source-addr", kWords, "", kNone, kSystem},
    {"socket-mark-id", kBytes, "0", kNone, kSystem},
    {"server_cpulist", kWords, "", kNone, kSystem},
    {"bio_cpulist", kWords, "", kNone, kSystem},
    {"bgsave_cpulist", kWords, "", kNone, kSystem},
    {"aof_rewrite_cpulist", kWords, "", kNone, kSystem},
    {"oom-score-adj", kText, "no", kNone, kSystem},
    {"oom-score-adj-values", kWords, "0 200 800", kNone, kSystem},
    {"disable-thp", kFlag, "yes", kNone, kSystem},
    {"set-proc-title", kFlag, "yes", kNone, kSystem},
    {"proc-title-template", kWords, "{title} {listen-addr} {server-mode}", kNone, kSystem},
    {"crash-log-enabled", kFlag, "yes", kNone, kSystem},
    {"crash-memcheck-enabled", kFlag, "yes", kNone, kSystem},
    {"always-show-logo", kFlag, "no", kNone, kNotHere},
    {"ignore-warnings", kWords, "", kNone, kNotHere},
    {"enable-debug-command", kText, "no", kNone, kNotHere},
    {"enable-module-command", kText, "no", kNone, kNotHere},
    {"enable-protected-configs", kText, "no", kNone, kNotHere},
    {"io-threads-do-reads", kFlag, "no", kNone, kNotHere},
    {"latency-tracking", kFlag, "yes", kNone, kNotHere},
    {"latency-tracking-info-percentiles", kWords, "50 99 99.9", kNone, kNotHere},
    {"tracking-table-max-keys", kBytes, "1000000", kNone, kNotHere},
    {"tls-dh-params-file", kWords, "", kNone, kTls},
    {"tls-session-cache-size", kBytes, "20480", kNone, kTls},
    {"tls-session-cache-timeout", kBytes, "300", kNone, kTls},
    {"tls-session-caching", kFlag, "yes", kNone, kTls},
    {"tls-client-key-file-pass", kWords, "", kRefused, kTls},
    {"tls-key-file-pass", kWords, "", kRefused, kTls},
    {"cluster-enabled", kFlag, "no", kRefused, kNoCluster},
    {"cluster-allow-pubsubshard-when-down", kFlag, "yes", kNone, kNoCluster},
    {"cluster-allow-reads-when-down", kFlag, "no", kNone, kNoCluster},
    {"cluster-allow-replica-migration", kFlag, "yes", kNone, kNoCluster},
    {"cluster-announce-bus-port", kBytes, "0", kNone, kNoCluster},
    {"cluster-announce-hostname", kWords, "", kNone, kNoCluster},
    {"cluster-announce-ip", kWords, "", kNone, kNoCluster},
    {"cluster-announce-port", kBytes, "0", kNone, kNoCluster},
    {"cluster-announce-tls-port", kBytes, "0", kNone, kNoCluster},
    {"cluster-config-file", kWords, "nodes.conf", kNone, kNoCluster},
    {"cluster-link-sendbuf-limit", kBytes, "0", kNone, kNoCluster},
    {"cluster-migration-barrier", kBytes, "1", kNone, kNoCluster},
    {"cluster-node-timeout", kBytes, "15000", kNone, kNoCluster},
    {"cluster-port", kBytes, "0", kNone, kNoCluster},
    {"cluster-preferred-endpoint-type", kWords, "ip", kNone, kNoCluster},
    {"cluster-replica-no-failover", kFlag, "no", kNone, kNoCluster},
    {"cluster-replica-validity-factor", kBytes, "10", kNone, kNoCluster},
    {"cluster-require-full-coverage", kFlag, "yes", kNone, kNoCluster},
    {"tls-cluster", kFlag, "no", kNone, kNoCluster},
    {"import-mode", kFlag, "no", kRefused, kNotHere},
    {"rdma-port", kPort, "0", kRefused, kNotHere},
    {"tls-auth-clients-user", kText, "off", kRefused, kNotHere},
    {"tls-auto-reload-interval", Number(0), "0", kRefused, kNotHere},
    {"unixsocketgroup", kText, "", kRefused, kNotHere},
    {"loadmodule", kWords, "", kRefused, kNotHere},
};

constexpr std::pair<std::string_view, std::string_view> kAliases[] = {
    {"slaveof", "replicaof"},
    {"slave-announce-ip", "replica-announce-ip"},
    {"slave-announce-port", "replica-announce-port"},
    {"slave-ignore-maxmemory", "replica-ignore-maxmemory"},
    {"slave-lazy-flush", "replica-lazy-flush"},
    {"slave-priority", "replica-priority"},
    {"slave-read-only", "replica-read-only"},
    {"slave-serve-stale-data", "replica-serve-stale-data"},
    {"min-slaves-max-lag", "min-replicas-max-lag"},
    {"min-slaves-to-write", "min-replicas-to-write"},
    {"repl-ping-slave-period", "repl-ping-replica-period"},
    {"cluster-slave-no-failover", "cluster-replica-no-failover"},
    {"cluster-slave-validity-factor", "cluster-replica-validity-factor"},
    {"hash-max-ziplist-entries", "hash-max-listpack-entries"},
    {"hash-max-ziplist-value", "hash-max-listpack-value"},
    {"list-max-ziplist-size", "list-max-listpack-size"},
    {"zset-max-ziplist-entries", "zset-max-listpack-entries"},
    {"zset-max-ziplist-value", "zset-max-listpack-value"},
    {"lua-time-limit", "busy-reply-threshold"},
    {"primaryauth", "masterauth"},
    {"primaryuser", "masteruser"},
    {"commandlog-execution-slower-than", "slowlog-log-slower-than"},
    {"commandlog-slow-execution-max-len", "slowlog-max-len"},
};

// Directives of other Redis versions and of Valkey. Ignoring them is safe, because none of them
// restricts what a client may do. A name may contain one * as a wildcard.
constexpr std::string_view kTuningOfOtherVersions =
    "*-cpulist active-defrag-cycle-us aof-load-* array-* availability-zone cluster-* commandlog-* "
    "debug-context dual-channel-replication-enabled enable-debug-assert events-per-io-thread "
    "extended-redis-compatibility gopher-enabled hash-seed hide-user-data-from-log "
    "io-threads-always-active key-load-delay key-memory-histograms "
    "lazyexpire-nested-arbitrary-keys list-max-ziplist-* loading-process-events-interval-bytes "
    "locale-collate log-format log-timestamp-format lookahead lua-enable-*-api "
    "lua-replicate-commands max-new-*-per-cycle min-io-threads-* min-string-size-* mptcp "
    "prefetch-batch-max-size rdb-key-save-delay rdb-version-check rdma-* repl-mptcp "
    "repl-rdb-channel replica-full-sync-buffer-limit slot-migration-* slowlog-entry-max-* "
    "stream-idmp-* use-exit-on-panic vset-* watchdog-period";

absl::Status Invalid(const std::string& what) { return absl::InvalidArgumentError(what); }

// Parses a size such as "870mb". The units kb, mb and gb are powers of two; k, m and g are powers
// of ten.
std::optional<int64_t> ParseBytes(const std::string& text) {
  constexpr std::pair<const char*, int64_t> kUnits[] = {
      {"", 1},          {"b", 1},        {"k", 1'000},         {"kb", 1 << 10},
      {"m", 1'000'000}, {"mb", 1 << 20}, {"g", 1'000'000'000}, {"gb", 1 << 30}};
  int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || number < 0) return std::nullopt;
  for (const auto& [unit, factor] : kUnits) {
    if (Is({rest, end}, unit) && number <= INT64_MAX / factor) return number * factor;
  }
  return std::nullopt;
}

absl::StatusOr<std::string> ParseOne(const Type& type, const std::string& text) {
  if (type.kind == Type::kChoice) {
    const Words choices = absl::StrSplit(type.choices, ", ");
    std::string lower = absl::AsciiStrToLower(text);
    if (std::ranges::count(choices, lower) != 0) return lower;
    return Invalid(choices == Words{"yes", "no"}
                       ? "argument must be 'yes' or 'no'"
                       : absl::StrCat("argument(s) must be one of the following: ", type.choices));
  }
  if (type.kind == Type::kNumber) {
    const auto number = ParseInteger(text);
    if (!number) return Invalid("argument couldn't be parsed into an integer");
    if (*number >= type.min && *number <= type.max) return text;
    return Invalid(
        absl::StrCat("argument must be between ", type.min, " and ", type.max, " inclusive"));
  }
  if (type.kind == Type::kBytes) {
    if (const auto bytes = ParseBytes(text)) return absl::StrCat(*bytes);
    return Invalid("argument must be a memory value");
  }
  if (type.kind == Type::kOctal &&
      (text.empty() || text.size() > 4 || text.find_first_not_of("01234567") != std::string::npos))
    return Invalid("argument couldn't be parsed as an octal number");
  return text;
}

// Parses client-output-buffer-limit. Each class of clients takes four words: the name of the class,
// the hard limit, the soft limit, and the seconds for which the soft limit may be exceeded.
absl::StatusOr<std::string> ParseBufferLimits(const Words& words, const std::string& present) {
  if (words.empty() || words.size() % 4 != 0)
    return Invalid("Wrong number of arguments in buffer limit configuration.");
  Words all = absl::StrSplit(present, ' ');
  for (size_t i = 0; i < words.size(); i += 4) {
    size_t place = 0;
    while (place < all.size() && !Is(words[i], all[place]) &&
           !(Is(words[i], "replica") && all[place] == "slave"))
      place += 4;
    if (place == all.size())
      return Invalid("Invalid client class specified in buffer limit configuration.");
    for (size_t k = 1; k < 4; ++k) {
      const auto number = ParseBytes(words[i + k]);
      if (!number)
        return Invalid(
            "Error in hard, soft or soft_seconds setting in buffer limit configuration.");
      all[place + k] = absl::StrCat(*number);
    }
  }
  return absl::StrJoin(all, " ");
}

absl::StatusOr<std::string> ParseOwnSyntax(std::string_view name, Words words,
                                           const std::string& present) {
  if (words.size() == 1) words = SplitWords(words[0]).value_or(Words{});
  if (name == "client-output-buffer-limit") return ParseBufferLimits(words, present);
  const auto is_count = [](const std::string& word) {
    return ParseInteger(word).value_or(-1) >= 0;
  };
  if (name == "save") {
    // Treat a literal pair of quotes as the empty value. Container definitions often pass `--save
    // ""` to the program without a shell that would remove the quotes.
    if (words == Words{""}) return "";
    if (words.size() % 2 != 0 || !std::ranges::all_of(words, is_count))
      return Invalid("Invalid save parameters");
  }
  if (name == "initial-members") {
    const auto is_valid = [&](const std::string& word) {
      return Endpoint::Parse(word) && std::ranges::count(words, word) == 1;
    };
    if (words.size() > 7 || !std::ranges::all_of(words, is_valid))
      return Invalid("argument must be up to 7 different addresses, each as HOST:PORT");
  }
  if (name == "replicaof") {
    if (words.size() != 2) return Invalid("wrong number of arguments");
    if (Is(words[0], "no") && Is(words[1], "one")) return "";
    if (!Endpoint::Of(words[0], words[1])) return Invalid("Invalid master port");
  }
  return absl::StrJoin(words, " ");
}

}  // namespace
}  // namespace directives

absl::StatusOr<std::string> Directive::Parse(const std::vector<std::string>& values,
                                             const std::string& present) const {
  absl::StatusOr<std::string> parsed = directives::Invalid("wrong number of arguments");
  if (type.kind == directives::Type::kOwnSyntax) {
    parsed = directives::ParseOwnSyntax(name, values, present);
  } else if (values.size() == 1) {
    parsed = directives::ParseOne(type, values[0]);
  } else if (type.kind == directives::Type::kWords) {
    parsed = absl::StrJoin(values, " ");
  }
  if (parsed.ok() && effect == kRefused && *parsed != initial)
    return directives::Invalid(absl::StrCat("not supported: ", why));
  return parsed;
}

std::string_view Directive::Alias() const {
  for (const auto& [alias, present] : directives::kAliases) {
    if (present == name) return alias;
  }
  return {};
}

std::span<const Directive> AllDirectives() {
  // The list is never destroyed, because the port's threads may outlive main().
  static const auto* const all = [] {
    auto* const list = new std::vector<Directive>(OptionDirectives());
    std::ranges::copy(directives::kOthers, std::back_inserter(*list));
    return list;
  }();
  return *all;
}

bool IsTuningOfAnotherVersion(std::string_view name) {
  return std::ranges::any_of(SplitAtSpaces(directives::kTuningOfOtherVersions),
                             [&](std::string_view pattern) {
                               const size_t star = pattern.find('*');
                               if (star == pattern.npos) return name == pattern;
                               return name.starts_with(pattern.substr(0, star)) &&
                                      name.ends_with(pattern.substr(star + 1));
                             });
}

const Directive* FindDirective(std::string_view name) {
  for (const auto& [alias, present] : directives::kAliases) {
    if (Is(name, alias)) name = present;
  }
  for (const Directive& each : AllDirectives()) {
    if (Is(name, each.name)) return &each;
  }
  return nullptr;
}

}  // namespace vigil::redis
