// Pure functions that translate between a Redis deployment and a Vigil group: addresses, votes,
// passwords and timeouts.
#ifndef VIGIL_REDIS_CONFIG_DEPLOYMENT_H_
#define VIGIL_REDIS_CONFIG_DEPLOYMENT_H_

#include <string>
#include <vector>

#include "vigil/options.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/status.h"

namespace vigil::redis {

// The name of the member label (key-value metadata) in which a node publishes its Redis address.
inline constexpr char kRedisLabel[] = "redis";
// A vigil-server publishes this label together with kRedisLabel. The value is the node's address at
// the time of publishing, which reveals whether the node has moved since.
inline constexpr char kAnnouncedByLabel[] = "announced-by";
// Returns the address in the member's kRedisLabel, or the node's own address if there is no label.
Endpoint RedisAddressOf(const MemberStatus& member);

bool Votes(MemberKind kind);

// Returns true if the node `name` was a voter, has come back with an empty disk, and does not count
// towards quorums again yet. `kind` is the node's current membership kind. Its replication link
// must not be reported as up, or a rolling update would restart the next server too early.
bool WaitsForItsVote(const std::vector<MemberStatus>& members, const std::string& name,
                     MemberKind kind);

// Derives the group's secret from a Redis password, which may be too short to be a secret itself.
std::string SecretOf(const std::string& password);

// Returns the timeouts of `monitor` as node options, clamped to the ranges that a node allows.
OptionChanges TimesOf(const MonitorConfig& monitor);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_DEPLOYMENT_H_
