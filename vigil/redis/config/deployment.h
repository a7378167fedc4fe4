// How a deployment of Redis maps onto a group (docs/redis.md). Pure.
//
//   redis.conf     sentinel.conf beside it    the node
//   any            names it and others        is one of these fixed members
//   replicaof      does not                   joins that server's group
//   no replicaof   does not                   forms a group of one
//
// If the files of the servers disagree, a group that exists wins (Reconciled).
//
// The last row is also that of a master which has lost its disk. Its old group
// claims it (IsStray), and no sentinel announces it meanwhile (MasterView).
#ifndef VIGIL_REDIS_CONFIG_DEPLOYMENT_H_
#define VIGIL_REDIS_CONFIG_DEPLOYMENT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/option_changes.h"
#include "vigil/options.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/lines.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/status.h"

namespace vigil::redis {

class ServerInfo;

// A node's place in its group. It is saved beside the data, because `replicaof`
// is never rewritten.
struct Placement {
  std::string name = {};
  std::vector<MemberAddress> members = {};
  std::string join = {};
  // The directive as it was last obeyed: an edit of it is a command.
  std::string replicaof = {};

  // Of the server at `self`, alone or before it joins. The names follow from the
  // addresses, so that a server which has lost its disk gets its old one.
  static Placement Of(const Endpoint& self);
  // Of one of the servers of `monitor`. nullopt: it names no others, or none at
  // `port` for which `is_own_host`.
  static std::optional<Placement> Among(
      const MonitorConfig& monitor, int port,
      const std::function<bool(const std::string&)>& is_own_host);

  // REQUIRES: `name` is among `members`.
  Endpoint address() const;

  // Where this node belongs instead, now that `other` has told of itself; nullopt:
  // here. For a node that has no data: the files may disagree about the members.
  // `by_own_files`: its `members` are those of its own sentinel.conf.
  std::optional<Placement> Reconciled(const ServerInfo& other,
                                      bool by_own_files) const;
  // This node alone, joining the group of `other`.
  Placement Joining(const ServerInfo& other) const;
  bool HasSameMembers(const Placement& other) const;

  std::string Encode() const;
  static absl::StatusOr<Placement> Decode(const ConfigFile& file);
};

// The label under which a node publishes its Redis port.
inline constexpr char kRedisLabel[] = "redis";
// By that label, or else by the node's own address.
Endpoint RedisAddressOf(const MemberStatus& member);

bool Votes(MemberKind kind);

// Whether the node `name`, whose own kind is `kind`, holds the place of a voter
// that has lost its disk, and does not count yet. Its link is not to be shown as up.
bool WaitsForItsVote(const std::vector<MemberStatus>& members,
                     const std::string& name, MemberKind kind);

// The group's secret for a password of Redis, which may be too short to be one.
std::string SecretOf(const std::string& password);

// The times and the quorum of `monitor`, within the ranges that a group of
// `voters` allows.
OptionChanges SentinelOptionsOf(const MonitorConfig& monitor, int voters);

// The fields of another server's answer to INFO.
class ServerInfo {
 public:
  ServerInfo() = default;
  explicit ServerInfo(std::string_view text);

  std::string Text(const std::string& field) const;  // empty: there is none
  int64_t Number(const std::string& field) const;    // 0: likewise

  bool is_master() const { return Text("role") == "master"; }
  std::vector<MemberAddress> Members()
      const;  // with the read replicas, by name
  bool HasMember(const std::string& name) const;
  // It has never been in a group with another node.
  bool IsStray() const;
  // A stray at the address of the member `name` is that member without its disk.
  // But one that has another name, and keys, is a stranger.
  bool MayBeClaimedAs(const std::string& name) const;
  // It is the master of `own`'s group, which was recovered without `own`.
  bool HasExpelled(const NodeStatus& own) const;

 private:
  std::map<std::string, std::string> fields_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_DEPLOYMENT_H_
