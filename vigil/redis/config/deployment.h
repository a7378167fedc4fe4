// How Redis' notions map onto those of a group: addresses, votes, passwords and times. Pure.
#ifndef VIGIL_REDIS_CONFIG_DEPLOYMENT_H_
#define VIGIL_REDIS_CONFIG_DEPLOYMENT_H_

#include <string>
#include <vector>

#include "vigil/options.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/status.h"

namespace vigil::redis {

// The label under which a node publishes its Redis port.
inline constexpr char kRedisLabel[] = "redis";
// Beside it on a vigil-server: the address that its node had when it published that.
inline constexpr char kAnnouncedByLabel[] = "announced-by";
// By kRedisLabel, or else by the node's own address.
Endpoint RedisAddressOf(const MemberStatus& member);

bool Votes(MemberKind kind);

// Whether the node `name`, whose own kind is `kind`, holds the place of a voter
// that has lost its disk, and does not count yet. Its link is not to be shown as up.
bool WaitsForItsVote(const std::vector<MemberStatus>& members, const std::string& name,
                     MemberKind kind);

// The group's secret for a password of Redis, which may be too short to be one.
std::string SecretOf(const std::string& password);

// The times of `monitor`, within the ranges that a node allows.
OptionChanges TimesOf(const MonitorConfig& monitor);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_DEPLOYMENT_H_
