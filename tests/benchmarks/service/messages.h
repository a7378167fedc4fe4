// The messages between the suite "cache" and one replica of a service (benchmark_replica), and the
// sizes that both need. Each message is one line on the replica's stdin or stdout.
#ifndef VIGIL_TESTS_BENCHMARKS_SERVICE_MESSAGES_H_
#define VIGIL_TESTS_BENCHMARKS_SERVICE_MESSAGES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace vigil::bench::service {

// About a fifth of the keys fit into kMemoryMib.
inline constexpr int kKeys = 75'000;
inline constexpr int kValueBytes = 1000;
inline constexpr int kMemoryMib = 16;
inline constexpr int kTtlSeconds = 600;

enum class Kind {
  kVigil,  // a CacheNode
  kNear,   // a near cache in front of Redis
  kRedis,  // Redis alone
};

// The command line of a replica. The replica reports Started when it can take requests.
struct ReplicaOptions {
  static constexpr std::string_view kVerb = "options";
  Kind kind = Kind::kVigil;
  std::string listen;
  std::string peers;  // Separated by commas.
  int redis_port = 0;
  std::string source;  // The file that stands for the service's database.
  auto Fields() { return std::tie(kind, listen, peers, redis_port, source); }
};

struct Started {
  static constexpr std::string_view kVerb = "started";
};

// Waits until the replica is in its group. The answer is Joined.
struct AwaitGroup {
  static constexpr std::string_view kVerb = "await_group";
};

struct Joined {
  static constexpr std::string_view kVerb = "joined";
  bool master = false;
  auto Fields() { return std::tie(master); }
};

// Reads through the cache at a fixed rate. The answer is Served.
struct Serve {
  static constexpr std::string_view kVerb = "serve";
  int requests = 0;
  double per_second = 0;
  // If true, the requests ask for the few keys that change, and the loader takes time.
  bool changing = false;
  // If positive, this replica also changes and invalidates those keys.
  double changes_per_second = 0;
  auto Fields() { return std::tie(requests, per_second, changing, changes_per_second); }
};

struct Served {
  static constexpr std::string_view kVerb = "served";
  uint64_t requests = 0;
  uint64_t local_hits = 0;  // The requests that the process answered from its own memory.
  uint64_t loads = 0;
  // The requests that began after an invalidation had returned, and got the value from before it.
  uint64_t old_answers = 0;
  uint64_t late_old_answers = 0;  // Those of them that began more than 100 ms after it.
  double hit_ns = 0;              // The median time of a request that does not run the loader.
  double miss_ns = 0;             // The median time of the other requests.
  auto Fields() {
    return std::tie(requests, local_hits, loads, old_answers, late_old_answers, hit_ns, miss_ns);
  }
};

// Adds up the counts, and returns the means of the times.
inline Served Total(const std::vector<Served>& shares) {
  Served total;
  for (const Served& share : shares) {
    total.requests += share.requests;
    total.local_hits += share.local_hits;
    total.loads += share.loads;
    total.old_answers += share.old_answers;
    total.late_old_answers += share.late_old_answers;
    total.hit_ns += share.hit_ns / static_cast<double>(shares.size());
    total.miss_ns += share.miss_ns / static_cast<double>(shares.size());
  }
  return total;
}

// Makes the replica leave its group in an orderly way, and exit.
struct Leave {
  static constexpr std::string_view kVerb = "leave";
};

}  // namespace vigil::bench::service

#endif  // VIGIL_TESTS_BENCHMARKS_SERVICE_MESSAGES_H_
