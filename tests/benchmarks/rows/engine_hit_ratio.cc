// Rows about eviction: the hit ratio of caches of a given size. On a miss the client sets the key,
// as a cache in front of a slower store would.
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/benchmarks/harness/trace.h"
#include "tests/benchmarks/harness/workload.h"
#include "tests/benchmarks/ours.h"
#include "tests/benchmarks/peers/redis.h"
#include "tests/benchmarks/rows/engine_rows.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {

namespace {

// A node as a cache of limited size, with the interface of RedisCache.
class OurCache {
 public:
  OurCache(size_t max_memory, Eviction eviction) {
    // Use the smallest log, so that both sides spend their memory on data.
    Options options = WithSmallLog(OneMember());
    options.max_memory = max_memory;
    options.eviction = eviction;
    node_ = OpenMaster(options);
  }

  std::vector<bool> GetMany(const std::vector<std::string_view>& keys) {
    std::vector<bool> found;
    found.reserve(keys.size());
    const auto values = node_->GetMany(keys);
    for (const std::optional<ValueView>& value : values.value()) {
      found.push_back(value.has_value());
    }
    return found;
  }
  void SetMany(const std::vector<std::string_view>& keys, std::string_view value) {
    for (std::string_view key : keys) Must(node_->Set(key, value).status());
  }

 private:
  std::unique_ptr<Node> node_;
};

// Returns the share of requests that were found. Requests come in batches of 64, so that Redis can
// be asked through a pipeline; ours gets the same batches.
template <typename Cache>
double HitRatio(Cache& cache, const Keys& trace) {
  constexpr size_t kBatch = 64;
  const Values values;
  std::vector<std::string_view> batch, missing;
  size_t hits = 0;
  for (size_t i = 0; i < trace.size();) {
    batch.clear();
    missing.clear();
    for (; i < trace.size() && batch.size() < kBatch; ++i) {
      batch.push_back(trace[i]);
    }
    const std::vector<bool> found = cache.GetMany(batch);
    for (size_t k = 0; k < batch.size(); ++k) {
      if (found[k]) {
        ++hits;
      } else {
        missing.push_back(batch[k]);
      }
    }
    cache.SetMany(missing, values[i]);
  }
  return static_cast<double>(hits) / static_cast<double>(trace.size());
}

constexpr size_t kMib = size_t{1} << 20;
size_t MaxMemory(const Settings& s) { return s.Choose(64, 8) * kMib; }

absl::StatusOr<double> RedisHitRatio(const Settings& settings, const Keys& trace,
                                     const std::string& policy) {
  const TempDir dir(settings.dir);
  auto redis = Redis::Start(
      dir.path(), {"--maxmemory", absl::StrCat(MaxMemory(settings)), "--maxmemory-policy", policy});
  if (!redis.ok()) return redis.status();
  return HitRatio(**redis, trace);
}

struct Policy {
  std::string name;
  Eviction eviction;
  bool judged = false;
};

// Only S3-FIFO, the policy for caches, has targets; the others are for information.
std::vector<Policy> OurPolicies() {
  return {{"s3fifo", Eviction::kS3Fifo, /*judged=*/true},
          {"allkeys_lru", Eviction::kAllkeysLru},
          {"allkeys_lfu", Eviction::kAllkeysLfu}};
}

// The ratio must never be worse than Redis', and better on scans.
Target TargetOf(const Trace& trace, const Policy& policy) {
  if (!policy.judged) return {};
  return {trace.polluted ? Bound::kRatioAbove : Bound::kRatioAtLeast, 1};
}

const char* const kRedisPolicies[] = {"lru", "lfu"};

std::string RowName(const Trace& trace, const Policy& ours, const std::string& redis) {
  return absl::StrCat("hit_ratio_", trace.name, "_", ours.name, "_vs_", redis);
}

// Fills the rows against one of Redis' policies. `own` keeps the hit ratios of our policies, so
// that each runs only once per trace.
void Against(const std::string& redis_policy, const Settings& settings, Report& report,
             const Trace& trace, const Keys& keys, std::map<std::string, double>& own) {
  std::vector<Policy> wanted;
  for (const Policy& ours : OurPolicies()) {
    if (report.Wanted(RowName(trace, ours, redis_policy))) {
      wanted.push_back(ours);
    }
  }
  if (wanted.empty()) return;
  const absl::StatusOr<double> redis = RedisHitRatio(settings, keys, "allkeys-" + redis_policy);
  for (const Policy& ours : wanted) {
    const std::string row = RowName(trace, ours, redis_policy);
    if (!redis.ok()) {
      report.LeaveOut(row, std::string(redis.status().message()));
      continue;
    }
    if (!own.contains(ours.name)) {
      OurCache cache(MaxMemory(settings), ours.eviction);
      own[ours.name] = HitRatio(cache, keys);
    }
    report.Add(row, {.ours = own[ours.name], .peer = *redis});
  }
}

void Measure(const Settings& settings, Report& report, const Trace& trace) {
  // The measured memory of a key in Redis 7. It only fits the shape of the trace to the size of the
  // cache, and affects no result otherwise.
  constexpr size_t kBytesPerKey = 216;
  const Keys keys =
      trace.make({.requests = settings.Choose<size_t>(4'000'000, 400'000),
                  .cached_keys = static_cast<uint32_t>(MaxMemory(settings) / kBytesPerKey)});
  std::map<std::string, double> own;
  for (const char* redis_policy : kRedisPolicies) {
    Against(redis_policy, settings, report, trace, keys, own);
  }
}

Measurement Of(const Trace& trace) {
  Measurement m;
  for (const std::string redis_policy : kRedisPolicies) {
    for (const Policy& ours : OurPolicies()) {
      m.rows.push_back({.name = RowName(trace, ours, redis_policy),
                        .unit = "hit ratio",
                        .what = absl::StrCat(trace.what, "; ", ours.name, "; peer: Redis allkeys-",
                                             redis_policy, ", equal memory"),
                        .target = TargetOf(trace, ours)});
    }
  }
  m.measure = [trace](const Settings& settings, Report& report) {
    Measure(settings, report, trace);
  };
  return m;
}

}  // namespace

std::vector<Measurement> HitRatioRows() {
  std::vector<Measurement> all;
  for (const Trace& trace : Traces()) all.push_back(Of(trace));
  return all;
}

}  // namespace vigil::bench
