// Workload: the application in the process of a node. While it runs, one thread reads keys at a
// steady pace, and another thread requests pages from a cache. Several threads write, either on the
// master or on every node.
//
// Each writer makes two kinds of writes in turn:
//
//   w:<node>:<incarnation>:<thread>:<n>  a new key each time: none may be lost
//   h:<node>:<thread>:<slot>             few keys, overwritten: none may go back
//
// No key ever has two writers, so the order of its writes is known.
//
// Lifetime: Stop, or the destructor, waits for the write in flight.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_WORKLOAD_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_WORKLOAD_H_

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "examples/three_node_demo/loader.h"
#include "examples/three_node_demo/message.h"
#include "tests/support/process/node_process.h"
#include "tests/support/process/node_protocol.h"
#include "vigil/vigil.h"

namespace vigil::demo {

// The median duration of many short calls, in nanoseconds. One thread may call Add(), any thread
// the rest.
class Latency {
 public:
  void Add(uint64_t ns) {
    auto& bucket = buckets_[std::min<size_t>(ns / kBucketNs, kBuckets - 1)];
    // One writer: no read-modify-write is needed.
    bucket.store(bucket.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  }

  // The upper end of the bucket that holds the median; 0 if nothing was added.
  uint64_t MedianNs() const {
    uint64_t total = 0;
    for (const auto& b : buckets_) total += b.load(std::memory_order_relaxed);
    uint64_t below = 0;
    for (size_t i = 0; i < kBuckets; ++i) {
      below += buckets_[i].load(std::memory_order_relaxed);
      if (total > 0 && 2 * below >= total) return (i + 1) * kBucketNs;
    }
    return 0;
  }

 private:
  static constexpr uint64_t kBucketNs = 10;  // finer than a clock reading costs
  // Up to 100 us; the last holds the rest.
  static constexpr size_t kBuckets = 10'000;

  std::array<std::atomic<uint64_t>, kBuckets> buckets_{};
};

class Workload : public process::Application {
 public:
  // `node` must outlive the workload. `nodes` is the size of its group.
  Workload(Node& node, int nodes, process::NodeConfig config, WorkloadOptions options);
  ~Workload() override { Stop(); }

  void Start() override;
  void Stop() override;
  absl::Status Execute(std::string_view command) override;
  void OnRole(const RoleView& view) override;
  void OnTick() override;

 private:
  void Write(const std::stop_token& stop, int thread);
  void Read(const std::stop_token& stop);
  void RequestPages(const std::stop_token& stop);
  // Returns false when it is time to stop.
  bool WaitUntilWriting(const std::stop_token& stop);
  bool SleepUntil(const std::stop_token& stop, std::chrono::steady_clock::time_point until);

  Node& node_;
  const int nodes_;
  const process::NodeConfig config_;
  const WorkloadOptions options_;

  std::mutex mu_;
  std::condition_variable_any changed_;
  bool master_ = false;  // guarded by mu_

  // The number of the next write. Kept over a Stop(), so that no key is used twice.
  std::vector<uint64_t> next_;  // per writer; only that writer touches it

  std::atomic<uint64_t> reads_{0};
  std::atomic<uint64_t> writes_{0};
  Latency latency_;
  std::vector<std::jthread> threads_;
  std::unique_ptr<Loader> loader_;

  uint64_t explained_ = 0;  // the epoch of the last failover reported
};

// The main function of a node's process. Returns the exit status.
int RunNodeProcess(const process::NodeConfig& config, const WorkloadOptions& options);

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_WORKLOAD_H_
