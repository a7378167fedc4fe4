// Loader: writes the input records with several threads, so that many records share a round trip to
// the quorum, and reports when all are acknowledged.
//
// Lifetime: the destructor stops the threads and waits for them.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_LOADER_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_LOADER_H_

#include <atomic>
#include <cstdlib>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "examples/three_node_demo/input.h"
#include "examples/three_node_demo/message.h"
#include "examples/three_node_demo/reported_write.h"
#include "tests/support/process/parent.h"
#include "vigil/vigil.h"

namespace vigil::demo {

class Loader {
 public:
  // Starts at once. `node` must outlive the loader.
  Loader(Node& node, std::vector<InputRecord> records) : node_(node), records_(std::move(records)) {
    for (int i = 0; i < kThreads; ++i) threads_.emplace_back([this] { Work(); });
  }
  ~Loader() { stop_ = true; }

 private:
  static constexpr int kThreads = 8;

  void Work() {
    absl::Status error;
    for (size_t i; !stop_ && (i = next_++) < records_.size();) {
      const auto& [key, value] = records_[i];
      const absl::Status status = ReportedSet(node_, key, value);
      if (status.ok()) continue;
      stop_ = true;
      error = {status.code(), absl::StrCat(key, ": ", status.message())};
    }
    const std::lock_guard lock(mu_);
    error_.Update(error);
    if (--running_ > 0) return;
    if (!error_.ok()) {
      // Another master would refuse an invalid record, too.
      const bool retry = !absl::IsInvalidArgument(error_) && !absl::IsInternal(error_);
      process::SendReport(LoadFailed{retry, error_.ToString()});
    } else if (!stop_) {
      process::SendReport(Loaded{records_.size()});
    }
  }

  Node& node_;
  const std::vector<InputRecord> records_;
  std::atomic<size_t> next_{0};  // the first record that no thread has taken
  std::atomic<bool> stop_{false};
  std::mutex mu_;  // guards running_ and error_
  int running_ = kThreads;
  absl::Status error_;  // the first
  std::vector<std::jthread> threads_;
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_LOADER_H_
