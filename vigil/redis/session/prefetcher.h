// Prefetcher: looks ahead in a pipeline, so that the cache misses of its keys
// overlap. (Valkey 8 does the same.) It takes each command's first argument for a
// key: a wrong guess costs only time.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_SESSION_PREFETCHER_H_
#define VIGIL_REDIS_SESSION_PREFETCHER_H_

#include <cstddef>
#include <string_view>

#include "vigil/node.h"

namespace vigil::redis {

class Prefetcher {
 public:
  // Call it before each command, which takes the first `bytes` of `input`.
  void BeforeCommand(Node& node, int database, std::string_view input,
                     size_t bytes);

 private:
  size_t covered_ =
      0;  // commands whose keys were prefetched, and are yet to run
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_PREFETCHER_H_
