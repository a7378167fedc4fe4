// SentinelConfig holds the settings from the lines of sentinel.conf that begin with `sentinel`.
#ifndef VIGIL_REDIS_CONFIG_SENTINEL_CONFIG_H_
#define VIGIL_REDIS_CONFIG_SENTINEL_CONFIG_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/lines.h"

namespace vigil::redis {

// The settings for one monitored master. The default values are the same as in Redis.
struct MonitorConfig {
  std::string name = {};
  // The address from the `monitor` line, followed by the address from each `known-replica` line.
  std::vector<Endpoint> servers = {};
  int quorum = 1;
  absl::Duration down_after = absl::Seconds(30);
  absl::Duration failover_timeout = absl::Minutes(3);
  std::string auth_user = {};
  std::string auth_pass = {};
  std::string notification_script = {};
  std::string client_reconfig_script = {};
  // The address from each `known-sentinel` line, by sentinel id.
  std::map<std::string, Endpoint> sentinels = {};

  // Parses the arguments of `sentinel monitor`. Errors have the texts of Redis' SENTINEL MONITOR.
  static absl::StatusOr<MonitorConfig> Of(const std::string& name, const std::string& host,
                                          const std::string& port, const std::string& quorum);

  // Sets an option of SENTINEL SET. `option` must be in lower case. Errors:
  //   kNotFound         there is no such option
  //   kInvalidArgument  the value is not allowed; the message lists the allowed values
  absl::Status Set(const std::string& option, const std::string& value);

  friend bool operator==(const MonitorConfig&, const MonitorConfig&) = default;
};

struct SentinelConfig {
  std::string id;  // The value of `sentinel myid`. Empty if none was given.
  Endpoint announce;
  bool deny_scripts_reconfig = true;
  std::vector<MonitorConfig> monitors;
  // A note such as "sentinel current-epoch: <reason>" for each given directive that has no effect.
  std::vector<std::string> without_effect;

  // Parses the `sentinel` lines and ignores all other lines. A master's options may come before its
  // `monitor` line.
  static absl::StatusOr<SentinelConfig> Read(const ConfigLines& lines);

  // Returns the options of SENTINEL CONFIG by name, with the values that are in force.
  std::map<std::string, std::string> Globals() const;
  // Sets one of the options that Globals() returns. Unlike Read(), refuses a value that would have
  // no effect. Returns the same errors as MonitorConfig::Set().
  absl::Status Set(const std::string& option, const std::string& value);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_SENTINEL_CONFIG_H_
