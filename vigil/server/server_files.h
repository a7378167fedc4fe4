// ServerFiles: what a redis.conf, and the sentinel.conf beside it, say about the server's group.
//
// Thread-safety: immutable. Lifetime: the arguments outlive it.
#ifndef VIGIL_SERVER_SERVER_FILES_H_
#define VIGIL_SERVER_SERVER_FILES_H_

#include <optional>
#include <string>
#include <vector>

#include "vigil/redis/commands/server.h"
#include "vigil/redis/config/rewrite.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/server/peers/addresses.h"
#include "vigil/server/placement_driver.h"

namespace vigil::redis {

class ServerFiles {
 public:
  ServerFiles(const ServerHost& host, const SentinelConfig& beside);

  const Addresses& addresses() const { return addresses_; }
  // The saved one, or an empty one, at the server's present address.
  PlacementState PlacementStateNow(PlacementState placement_state) const;
  // `data_dir` is empty if the server stores nothing.
  PlacementSettings SettingsFor(const std::string& address, const std::string& data_dir) const;
  const KnownServers& known() const { return known_; }
  // Makes `options` those of a node in a group.
  void AddGroupOptions(const Placement& placement, Options& options) const;

  // For the node at `address`, which keeps that while it runs: what CONFIG SET has made of
  // replica-announce-ip and -port.
  Labels LabelsFor(const Config& present, const std::string& address) const;

 private:
  const ServerHost& host_;
  const Addresses addresses_;
  std::optional<MonitorConfig> monitor_;  // that names this server, or its master
  KnownServers known_;                    // as noted in redis.conf
  std::optional<Endpoint> master_;        // likewise
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SERVER_FILES_H_
