#include "vigil/redis/config/sentinel_config.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace vigil::redis {
namespace {

struct InertSentinelDirective {
  std::string_view name;
  size_t values;  // The number of words that follow the name.
  const char* why;
};
constexpr char kEpochs[] = "the servers vote, and keep the epochs";
constexpr char kRestart[] = "a restart always ends an epoch";
constexpr char kThroughServers[] = "sentinels find each other through the servers";
constexpr char kNoCalls[] =
    "it is for logging in to other sentinels, and these agree through the servers; requirepass and "
    "user guard this port";
constexpr InertSentinelDirective kInertSentinelDirectives[] = {
    {"announce-hostnames", 1, "hosts are announced as they are spelt"},
    {"config-epoch", 2, kEpochs},
    {"current-epoch", 1, kEpochs},
    {"known-sentinel", 3, kThroughServers},
    {"leader-epoch", 2, kEpochs},
    {"master-reboot-down-after-period", 2, kRestart},
    {"parallel-syncs", 2, "all replicas follow a new master at once"},
    {"primary-reboot-down-after-period", 2, kRestart},
    {"rename-command", 3, "sentinels need only AUTH and REPLCONF"},
    {"resolve-hostnames", 1, "host names are always resolved"},
    {"sentinel-pass", 1, kNoCalls},
    {"sentinel-user", 1, kNoCalls},
};

absl::Status Allowed(const char* what) {
  return absl::InvalidArgumentError(absl::StrCat("allowed: ", what));
}

absl::Status SetGlobal(const std::string& option, const std::string& value,
                       SentinelConfig& config) {
  if (option == "myid") {
    if (value.size() != 40) return Allowed("40 characters");
    config.id = value;
  } else if (option == "announce-ip") {
    config.announce.host = value;
  } else if (option == "announce-port") {
    const int64_t port = ParseInteger(value).value_or(-1);
    if (port < 0 || port > 65535) return Allowed("0 to 65535");
    config.announce.port = static_cast<int>(port);
  } else if (option == "deny-scripts-reconfig") {
    if (!Is(value, "yes") && !Is(value, "no")) return Allowed("yes, no");
    config.deny_scripts_reconfig = Is(value, "yes");
  } else {
    return absl::NotFoundError("");
  }
  return absl::OkStatus();
}

// Applies one line to `config`. `words` are the words after `sentinel`. Returns kNotFound if the
// words are not a known directive.
absl::Status TakeSentinelLine(const std::string& option, const std::vector<std::string>& words,
                              SentinelConfig& config) {
  for (const auto& [name, values, why] : kInertSentinelDirectives) {
    if (option != name || words.size() != values + 1) continue;
    const std::string note = absl::StrCat("sentinel ", option, ": ", why);
    if (std::ranges::count(config.without_effect, note) == 0) config.without_effect.push_back(note);
    return absl::OkStatus();
  }
  if (words.size() < 2) return absl::NotFoundError("");
  if (words.size() == 2) return SetGlobal(option, words[1], config);
  const auto monitor = std::ranges::find(config.monitors, words[1], &MonitorConfig::name);
  if (option == "monitor" && words.size() == 5) {
    if (monitor != config.monitors.end())
      return absl::InvalidArgumentError("Duplicate master name.");
    const auto made = MonitorConfig::Of(words[1], words[2], words[3], words[4]);
    if (made.ok()) config.monitors.push_back(*made);
    return made.status();
  }
  if (monitor == config.monitors.end())
    return absl::InvalidArgumentError("no `sentinel monitor` has this name");
  if (words.size() == 3) return monitor->Set(option, words[2]);
  if (option == "known-sentinel" && words.size() == 5) {
    if (const auto at = Endpoint::Of(words[2], words[3])) monitor->sentinels[words[4]] = *at;
    return absl::OkStatus();
  }
  if (words.size() > 4 || (option != "known-replica" && option != "known-slave"))
    return absl::NotFoundError("");
  const auto replica = Endpoint::Of(words[2], words[3]);
  if (!replica) return Allowed("a host and a port");
  if (std::ranges::count(monitor->servers, *replica) == 0) monitor->servers.push_back(*replica);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<MonitorConfig> MonitorConfig::Of(const std::string& name, const std::string& host,
                                                const std::string& port,
                                                const std::string& quorum) {
  const auto plain = [](unsigned char c) { return c > ' ' && c != '/'; };
  if (name.empty() || !std::ranges::all_of(name, plain))
    return absl::InvalidArgumentError("Invalid master name.");
  const auto master = Endpoint::Of(host, port);
  if (!master) return absl::InvalidArgumentError("Invalid port number.");
  MonitorConfig config{.name = name, .servers = {*master}};
  if (!config.Set("quorum", quorum).ok())
    return absl::InvalidArgumentError("Quorum must be 1 or greater.");
  return config;
}

absl::Status MonitorConfig::Set(const std::string& option, const std::string& value) {
  const int64_t number = ParseInteger(value).value_or(0);
  if (option == "quorum") {
    if (number < 1 || number > INT32_MAX) return Allowed("1 or more");
    quorum = static_cast<int>(number);
  } else if (option == "down-after-milliseconds") {
    if (number < 1) return Allowed("1 or more");
    down_after = absl::Milliseconds(number);
  } else if (option == "failover-timeout") {
    if (number < 1) return Allowed("1 or more");
    failover_timeout = absl::Milliseconds(number);
  } else if (option == "auth-user") {
    auth_user = value;
  } else if (option == "auth-pass") {
    auth_pass = value;
  } else if (option == "notification-script") {
    notification_script = value;
  } else if (option == "client-reconfig-script") {
    client_reconfig_script = value;
  } else if (std::ranges::none_of(kInertSentinelDirectives, [&](auto& inert) {
               return inert.name == option && inert.values == 2;
             })) {
    return absl::NotFoundError("");
  }
  return absl::OkStatus();
}

std::map<std::string, std::string> SentinelConfig::Globals() const {
  return {{"announce-hostnames", "yes"},
          {"announce-ip", announce.host},
          {"announce-port", absl::StrCat(announce.port)},
          {"resolve-hostnames", "yes"},
          {"sentinel-pass", ""},
          {"sentinel-user", ""}};
}

absl::Status SentinelConfig::Set(const std::string& option, const std::string& value) {
  const auto in_force = Globals();
  if (!in_force.contains(option)) return absl::NotFoundError("");
  for (const InertSentinelDirective& inert : kInertSentinelDirectives) {
    if (inert.name != option) continue;
    return Is(value, in_force.at(option)) ? absl::OkStatus()
                                          : absl::InvalidArgumentError(inert.why);
  }
  return SetGlobal(option, value, *this);
}

absl::StatusOr<SentinelConfig> SentinelConfig::Read(const ConfigLines& lines) {
  SentinelConfig config;
  Faults faults;
  for (const bool monitors : {true, false}) {
    for (const ConfigLine& line : lines) {
      if (line.name != "sentinel") continue;
      const std::string option = line.values.empty() ? "" : absl::AsciiStrToLower(line.values[0]);
      if ((option == "monitor") != monitors) continue;
      const absl::Status taken = TakeSentinelLine(option, line.values, config);
      if (taken.ok()) continue;
      faults.Check(line.Error(absl::StrCat(option, ": ",
                                           absl::IsNotFound(taken)
                                               ? "unknown directive, or wrong number of arguments"
                                               : taken.message())));
    }
  }
  return faults.Or(config);
}

}  // namespace vigil::redis
