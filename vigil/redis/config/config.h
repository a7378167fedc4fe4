// Config holds a value for each directive of redis.conf, and converts the values to options of the
// node and of the port. It does no I/O.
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

// Returns the ACL users that `lines` declare. The default user gets the password `requirepass` in
// two cases: if `lines` do not declare that user, or if they declare it with the rule `nopass`.
absl::StatusOr<acl::UserMap> ReadUsers(const ConfigLines& lines, std::string_view requirepass,
                                       const acl::Dialect& dialect);

class Config {
 public:
  // Creates a configuration with Redis' default values.
  Config();
  // Parses `lines`. A later line overrides an earlier line, except that `save` lines accumulate.
  // Lines that begin with "sentinel" are left to SentinelConfig if `sentinel` is true, and are an
  // error otherwise. The returned error lists all problems that were found.
  static absl::StatusOr<Config> Read(const ConfigLines& lines, bool sentinel,
                                     acl::Dialect dialect = {});

  // Sets one directive. On failure, returns the error of Directive::Parse and changes nothing.
  absl::Status Set(const Directive& directive, const std::vector<std::string>& values);

  // Returns the value of a directive.
  // REQUIRES: `name` is the name of a directive, and not an alias.
  const std::string& Text(std::string_view name) const { return values_.at(name); }
  int64_t Number(std::string_view name) const;
  bool Flag(std::string_view name) const { return Text(name) == "yes"; }
  std::optional<Endpoint> replicaof() const;
  bool was_set(std::string_view name) const { return set_.contains(name); }
  // Returns true if the configuration has `save ""` and `appendonly no`, and its write-ack needs no
  // disk.
  bool wants_no_disk() const;
  bool grants_all_channels() const { return Text("acl-pubsub-default") == "allchannels"; }

  // Returns requirepass, or an empty string if the ACL no longer accepts that password.
  std::string ValidRequirepass() const;
  // Returns the password that the servers of a group share: masterauth or ValidRequirepass(),
  // whichever is set. If both are set, masterauth is used only if `as_replica` is true or masteruser
  // is set.
  std::string GroupPassword(bool as_replica) const;

  // Returns notes such as "hz, dynamic-hz: <reason>" about the directives that were set but have no
  // effect in Vigil.
  std::vector<std::string> WithoutEffect() const;

  // --- Conversion to and from options (option_directives.cc). Group membership is not covered.

  RedisServerOptions PortOptions() const;
  Options NodeOptions() const;

  // Replaces the values of the directives with the given options, and forgets which directives were
  // set. The CONFIG command uses this to see the values that are currently in use.
  void Adopt(Options node, RedisServerOptions port);
  // These two functions convert only the directives that were set since Adopt().
  void ApplyChanges(RedisServerOptions& port) const;
  OptionChanges NodeChanges() const;

  // The ACL users. Read() does not load the users of the aclfile.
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
