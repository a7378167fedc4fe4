// ServerFiles: derives a server's group settings from its redis.conf, and from the sentinel.conf in
// the same directory.
//
// Thread-safety: immutable. Lifetime: the constructor's arguments must outlive this object.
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
  // Returns `placement_state` with the server's current address filled in, and with a node name if
  // it had none.
  PlacementState PlacementStateNow(PlacementState placement_state) const;
  // `data_dir` is empty if the server stores nothing.
  PlacementSettings SettingsFor(const std::string& address, const std::string& data_dir) const;
  const KnownServers& known() const { return known_; }
  // Adds the options that a node needs to be part of a group.
  void AddGroupOptions(const Placement& placement, Options& options) const;

  // Returns the labels that publish changes made by CONFIG SET to replica-announce-ip and
  // replica-announce-port. Labels are needed because a running node cannot change its `address`.
  Labels LabelsFor(const Config& present, const std::string& address) const;

 private:
  const ServerHost& host_;
  const Addresses addresses_;
  // The entry in sentinel.conf that names this server or its master.
  std::optional<MonitorConfig> monitor_;
  KnownServers known_;              // The servers in Vigil's comments in redis.conf.
  std::optional<Endpoint> master_;  // The `replicaof` in redis.conf.
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SERVER_FILES_H_
