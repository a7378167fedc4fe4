// GlobalOptions: the options of a sentinel that SENTINEL CONFIG reads and changes.
//
// Thread-safety: thread-safe. It takes no other lock while it holds its own.
#ifndef VIGIL_SERVER_SENTINEL_PORT_GLOBAL_OPTIONS_H_
#define VIGIL_SERVER_SENTINEL_PORT_GLOBAL_OPTIONS_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "vigil/redis/config/rewrite.h"

namespace vigil::redis {

class GlobalOptions {
 public:
  explicit GlobalOptions(SentinelConfig config) : config_(std::move(config)) {}

  Endpoint announce() const;
  // Returns the options whose names match one of the glob patterns.
  std::map<std::string, std::string> Get(const std::vector<std::string>& patterns) const;
  // `words` alternates between names and values. After an error, no option has changed.
  absl::Status Set(const std::vector<std::string>& words);
  // Returns the text of the config file, updated with every option that was passed to Set(). Usable
  // as a Rewriter.
  absl::StatusOr<std::string> Rewrite(ConfigSource source) const;

 private:
  mutable Mutex mutex_;
  SentinelConfig config_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> changed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_GLOBAL_OPTIONS_H_
