// Config: a value for each directive, and what they mean as options. Pure.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_CONFIG_CONFIG_H_
#define VIGIL_REDIS_CONFIG_CONFIG_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/options.h"
#include "vigil/redis.h"
#include "vigil/redis/acl/user.h"
#include "vigil/redis/config/directives.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/lines.h"

namespace vigil::redis {

// The users that `lines` declare. The default user gets `requirepass`, unless they declare
// it without nopass.
absl::StatusOr<acl::UserMap> ReadUsers(const ConfigLines& lines, std::string_view requirepass,
                                       const acl::Dialect& dialect);

class Config {
 public:
  // Redis' defaults.
  Config();
  // A later line overrides an earlier one, but those of `save` add up.
  // Those that begin with `sentinel` are SentinelConfig's,
  // and an error unless this is for a `sentinel`. The error has all faults.
  static absl::StatusOr<Config> Read(const ConfigLines& lines, bool sentinel,
                                     acl::Dialect dialect = {});

  // Errors are those of Directive::Parse; nothing was changed.
  absl::Status Set(const Directive& directive, const std::vector<std::string>& values);

  // REQUIRES: `name` is that of a directive, and no alias.
  const std::string& Text(std::string_view name) const { return values_.at(name); }
  int64_t Number(std::string_view name) const;
  bool Flag(std::string_view name) const { return Text(name) == "yes"; }
  std::optional<Endpoint> replicaof() const;
  bool was_set(std::string_view name) const { return set_.contains(name); }
  // `save ""` and `appendonly no`, and no write-ack that needs a disk.
  bool wants_no_disk() const;
  bool grants_all_channels() const { return Text("acl-pubsub-default") == "allchannels"; }

  // The password that the servers of a group have in common: that of their master.
  const std::string& GroupPassword(bool as_replica) const;

  // "hz, dynamic-hz: why", for those that were Set and have no effect.
  std::vector<std::string> WithoutEffect() const;

  // --- As options (option_directives.cc). Nothing is said here about the group.

  RedisServerOptions PortOptions() const;
  Options NodeOptions() const;

  // For CONFIG: takes the values of these options, as if none had been Set.
  void Adopt(Options node, RedisServerOptions port);
  // Those that were Set since.
  void ApplyChanges(RedisServerOptions& port) const;
  OptionChanges NodeChanges() const;

  // Read does not look into the aclfile.
  acl::UserMap users = acl::WithDefaultPassword({}, "");
  // The lines `rename-command FROM TO`.
  ConfigLines renamings;
  // The directives that CONFIG SET has named.
  std::set<std::string> set_by_command;

 private:
  std::map<std::string_view, std::string> values_;
  std::set<std::string_view> set_;
  std::set<std::string> of_other_versions_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_CONFIG_H_
