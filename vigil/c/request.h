// ApiRequest: one call of the C API, as a value. The process that runs the node executes its own
// requests and the requests of attached processes with the same function, so all get the same
// answers.
#ifndef VIGIL_C_REQUEST_H_
#define VIGIL_C_REQUEST_H_

#include <array>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/cache_node.h"
#include "vigil/node.h"

namespace vigil::c {

// The longest time-out that a request may have. It bounds how long a shared node takes to close,
// because closing waits for the running requests of other processes.
inline constexpr absl::Duration kRequestTimeoutMax = absl::Minutes(1);

// The implementation of vigil_options (vigil/c.h).
struct RequestOptions {
  // Sets one option. For a bad name or value, changes nothing and returns kInvalidArgument with the
  // allowed values.
  absl::Status Set(const std::string& name, const std::string& text);

  int database = 0;
  absl::Duration timeout = absl::Seconds(5);
  std::optional<Ack> ack = {};
  std::optional<absl::Duration> ttl = {};
  std::optional<Freshness> freshness = {};
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> texts = {};  // The options as they were passed to Set.
};

struct ApiRequest {
  enum class Verb { kGet, kSet, kDelete, kWaitReady, kMetrics, kBackup };
  friend auto NamesOf(Verb) {
    return std::array{"get", "set", "delete", "wait-ready", "metrics", "backup"};
  }

  bool writes() const { return verb == Verb::kSet || verb == Verb::kDelete; }
  // Returns whether the request may be sent again after its answer was lost.
  bool is_repeatable() const { return !writes() && verb != Verb::kBackup; }
  // Returns how long the request may run beyond its time-out, which for a backup only limits the
  // wait for a host.
  absl::Duration extra_time() const {
    return verb == Verb::kBackup ? absl::Duration(TaskOptions().timeout) : absl::ZeroDuration();
  }
  // Returns whether the request may block. A request that cannot block may run on a thread that
  // also serves other clients.
  bool may_wait() const { return verb != Verb::kGet || options.freshness; }
  // Returns kInvalidArgument if an option does not apply to the verb, or if no node could accept
  // the request.
  absl::Status Validate() const;

  Verb verb;
  const RequestOptions& options;
  std::string_view key = {};  // For a backup, its absolute directory.
  std::string_view value = {};
};

// A callback that receives the value of a get, the receipt of a write, or the metrics. It is called
// at most once.
using TakeResult = absl::FunctionRef<void(std::string_view)>;

// Executes `request` on `node`. `timeout` is the remainder of the request's time-out. Returns
// kNotFound if there is no such key. `closing` cancels a backup.
absl::Status Execute(Node& node, const ApiRequest& request, absl::Duration timeout,
                     const std::stop_source& closing, TakeResult take);
// Refuses a request for a key or a backup with kFailedPrecondition.
absl::Status Execute(CacheNode& node, const ApiRequest& request, absl::Duration timeout,
                     TakeResult take);

}  // namespace vigil::c

#endif  // VIGIL_C_REQUEST_H_
