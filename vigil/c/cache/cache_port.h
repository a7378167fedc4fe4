// CachePort: runs the loads of one cache through the node's own Redis port.
//
// The loader of a C program is not a callback, because a panic of Go or a longjmp would skip the
// library's destructors. The caller gets a load, and ends it in a later call. The CACHE commands
// work in just this way (vigil/redis/recipes/cache_read.h), so a miss is a CACHE.GET on a connection
// of its own. Closing that connection abandons the load.
//
// Thread-safety: CachePort is thread-safe, and PortLoad is thread-compatible.
// Lifetime: a NodeHandle is never destroyed once it is open. A load must not outlive its CachePort.
#ifndef VIGIL_C_CACHE_CACHE_PORT_H_
#define VIGIL_C_CACHE_CACHE_PORT_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"
#include "vigil/c/node_handle.h"
#include "vigil/c/owner_connection.h"
#include "vigil/c/request.h"
#include "vigil/cache_options.h"

namespace vigil::c {

// A load that the port has given to `connection`. Destroying it abandons the load.
struct PortLoad {
  OwnerConnection connection;
  std::string token;
};

class CachePort {
 public:
  // REQUIRES: `options` are valid, and have a timeout of at most kRequestTimeoutMax.
  CachePort(NodeHandle& node, std::string name, const CacheOptions& options);

  // Passes the value to `take`, or returns kNotFound, or returns the load that the caller must run.
  absl::StatusOr<std::optional<PortLoad>> Get(std::string_view key, TakeResult take);
  // `value` is nullopt if the source has no such key.
  absl::Status Fill(PortLoad load, std::optional<std::string_view> value,
                    const CacheEntryOptions& entry);
  // Passes a stale value to `take`, or returns kUnknown with `message`.
  absl::Status Fail(PortLoad load, std::string_view message, TakeResult take);

 private:
  absl::StatusOr<OwnerConnection> TakeConnection();
  void Release(OwnerConnection connection);
  // Sends a command that replies like CACHE.GET. The result is that of Get().
  absl::StatusOr<std::optional<PortLoad>> Ask(OwnerConnection connection,
                                              const std::vector<std::string>& words,
                                              TakeResult take);

  NodeHandle& node_;
  const std::string name_;
  const std::vector<std::string> read_options_;
  const absl::Duration reply_timeout_;
  Mutex mutex_;
  std::vector<OwnerConnection> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::c

#endif  // VIGIL_C_CACHE_CACHE_PORT_H_
