// SentinelConfig: the lines of sentinel.conf that begin with `sentinel`. Pure.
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

// One monitored master. The defaults are Redis'.
struct MonitorConfig {
  std::string name = {};
  // The one of `monitor`, and then each `known-replica`.
  std::vector<Endpoint> servers = {};
  int quorum = 1;
  absl::Duration down_after = absl::Seconds(30);
  absl::Duration failover_timeout = absl::Minutes(3);
  std::string auth_user = {};
  std::string auth_pass = {};
  std::string notification_script = {};
  std::string client_reconfig_script = {};
  std::map<std::string, Endpoint> sentinels = {};  // each `known-sentinel`, by its id

  // The arguments of `monitor`. Errors are in the words of SENTINEL MONITOR.
  static absl::StatusOr<MonitorConfig> Of(const std::string& name, const std::string& host,
                                          const std::string& port, const std::string& quorum);

  // An option of SENTINEL SET, in lower case.
  //   kNotFound         there is no such option
  //   kInvalidArgument  the value is not allowed; the message says what is
  absl::Status Set(const std::string& option, const std::string& value);

  friend bool operator==(const MonitorConfig&, const MonitorConfig&) = default;
};

struct SentinelConfig {
  std::string id;  // empty: none was given
  Endpoint announce;
  bool deny_scripts_reconfig = true;
  std::vector<MonitorConfig> monitors;
  // "sentinel current-epoch: why", for each directive that has no effect.
  std::vector<std::string> without_effect;

  // Skips the other lines. Their order does not matter.
  static absl::StatusOr<SentinelConfig> Read(const ConfigLines& lines);

  // Returns the options of SENTINEL CONFIG by name, with the values that are in force.
  std::map<std::string, std::string> Globals() const;
  // Sets one of Globals(). Unlike Read, it refuses a value that would have no effect.
  // The errors are those of MonitorConfig::Set.
  absl::Status Set(const std::string& option, const std::string& value);
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_SENTINEL_CONFIG_H_
