// Registry: one value in the application's database, by which the replicas of a CacheNode find each
// other and agree that they are one group. postgres_registry.h has a registry for PostgreSQL, and
// docs/deploying.md shows how to write one for another database.
//
// A registry stores one short ASCII text for each group, and never interprets it. It needs no clock,
// but must keep what it has acknowledged. So use the database's primary, and not one of its replicas.
//
// Threads: a node makes one call at a time, on a thread that does nothing else. A registry that
// several nodes share must be thread-safe. A call that hangs blocks no call of the node.
// Lifetime: a call may outlast its node, and keeps the registry alive meanwhile.
// Errors: after any error, the node assumes that a swap may have happened, and tries again. The
// node logs the error's message, which must therefore contain no password. An exception counts as
// an error.
#ifndef VIGIL_REGISTRY_H_
#define VIGIL_REGISTRY_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

#pragma GCC visibility push(default)
namespace vigil {

class Registry {
 public:
  Registry() = default;
  Registry(const Registry&) = delete;
  Registry& operator=(const Registry&) = delete;
  virtual ~Registry() = default;

  // Returns the value of `group`, or nullopt if the group has none. Should return within `timeout`,
  // because the node makes no further call until then.
  virtual absl::StatusOr<std::optional<std::string>> Read(const std::string& group,
                                                          absl::Duration timeout) = 0;

  // Atomically sets the value of `group` to `desired` if the value is `expected`, where nullopt stands
  // for no value. Returns whether it has done so. Should return within `timeout`, too.
  virtual absl::StatusOr<bool> CompareAndSwap(const std::string& group,
                                              const std::optional<std::string>& expected,
                                              const std::string& desired,
                                              absl::Duration timeout) = 0;

  // Says that the node expects to make no call for a long time, so the registry may close its
  // connection. In a settled group, only the master makes calls.
  virtual void Disconnect() {}

  // Returns kInvalidArgument if the registry can never work, as with a malformed connection string.
  // CacheNode::Open then fails. Must not block.
  virtual absl::Status Validate() const { return absl::OkStatus(); }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REGISTRY_H_
