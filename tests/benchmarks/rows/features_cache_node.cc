// The features of a CacheNode. Each write waits for both other nodes, so each of the peer's writes is
// followed by WAIT 2.
#include <string>
#include <vector>

#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/rows/features.h"
#include "vigil/vigil.h"

namespace vigil::bench {
namespace {

Commands WithWait(std::vector<std::string_view> write) {
  return {std::move(write), {"WAIT", "2", "0"}};
}

Cache<std::string> Pages(CacheNode& node) { return {node, "pages"}; }
Table<std::string> Sessions(CacheNode& node) { return {node, "session:", {.ttl = absl::Hours(1)}}; }

}  // namespace

std::vector<CacheNodeFeature> CacheNodeFeatures() {
  using Steps = std::vector<Commands>;
  const auto key = KeyNumbered;
  const std::string_view value = ValueOfSize(100);
  return {
      {"invalidate", "Invalidate",
       [=](CacheNode& node, size_t i) { Must(Pages(node).Invalidate(key(i))); },
       [=](size_t i) {
         return Steps{WithWait({"DEL", key(i)})};
       }},
      {"guarded_change", "GuardChange and Finish (a key that blocks the fills, and its DEL)",
       [=](CacheNode& node, size_t i) { Must(Must(Pages(node).GuardChange(key(i))).Finish()); },
       [=](size_t i) {
         return Steps{WithWait({"SET", key(i), "", "EX", "60"}), WithWait({"DEL", key(i)})};
       }},
      {"table_set", "a session of 100 bytes",
       [=](CacheNode& node, size_t i) { Must(Sessions(node).Set(key(i), std::string(value))); },
       [=](size_t i) {
         return Steps{WithWait({"SET", key(i), value, "EX", "3600"})};
       }},
      {"table_get", "a session of 100 bytes",
       [=](CacheNode& node, size_t) {
         if (!Sessions(node).Get("known").ok())
           Must(Sessions(node).Set("known", std::string(value)));
       },
       [=](size_t) {
         return Steps{{{"GET", key(0)}}};
       }},
      {"rate_limiter", "RateLimiter::Take (a script)",
       [=](CacheNode& node, size_t i) {
         Must(RateLimiter(node, "limit", {.limit = 100}).Take(key(i)));
       },
       [=](size_t i) {
         return Steps{WithWait({"EVALSHA", kTakeSha, "1", key(i).substr(2)})};
       }},
      {"lock", "TryAcquire and Release (SET NX and DEL)",
       [](CacheNode& node, size_t) { Must(Must(Lock(node, "lock").TryAcquire()).Release()); },
       [](size_t) {
         return Steps{WithWait({"SET", "lock", "me", "NX", "EX", "10"}), WithWait({"DEL", "lock"})};
       }},
      {"publish", "Publish", [=](CacheNode& node, size_t) { Must(node.Publish("news", value)); },
       [=](size_t) {
         return Steps{WithWait({"PUBLISH", "news", value})};
       }},
  };
}

}  // namespace vigil::bench
