// Incarnation: one run of a testing::Group node, from its start until it is stopped or killed,
// together with its log output. The object is kept after the run, because the application may still
// call the node.
//
// Thread-safety: one caller at a time.
#ifndef VIGIL_TESTING_INCARNATION_H_
#define VIGIL_TESTING_INCARNATION_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/rocksdb/storage.h"
#include "engine/storage/storage.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/node.h"
#include "vigil/testing/detachable_storage.h"
#include "vigil/testing/group_network.h"

namespace vigil {

class Incarnation {
 public:
  ~Incarnation() { Kill(); }

  // Opens the node, and returns the errors of Node::Open. May be called only once.
  absl::Status Start(Options options, GroupNetwork& network, const Clock& clock) {
    if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
    options.logger = [this, next = options.logger](LogSeverity severity, std::string_view line) {
      // Drop the disk errors that the node logs once its storage is detached.
      if (detached_) return;
      Log(line);
      if (next) next(severity, line);
    };
    const auto open_storage = [&](const std::string& dir, const Logger& logger) {
      auto opened = engine::OpenRocksDbStorage(dir, logger, options.max_memory);
      if (!opened.ok()) return opened;
      opened = std::make_unique<engine::DetachableStorage>(*std::move(opened));
      storage_ = opened->get();
      return opened;
    };
    const std::string address = AddressOf(options, options.node_id);
    auto node = NodeImpl::Open(options, {.timeout = absl::InfiniteDuration()}, open_storage,
                               network.ForNode(address, clock), nullptr, &clock);
    if (!node.ok()) return node.status();
    node_ = *std::move(node);
    running_ = true;
    return absl::OkStatus();
  }

  // Stop and Kill do nothing unless the node is running.
  void Stop() {
    if (!std::exchange(running_, false)) return;
    node_->Close().IgnoreError();
    DetachDisk();
  }

  void Kill() {
    if (!running_) return;
    static_cast<NodeImpl&>(*node_).Abandon();
    DetachDisk();
    Stop();
  }

  bool running() const { return running_; }
  Node& node() const { return *node_; }

  std::string log() const {
    MutexLock lock(mu_);
    return log_;
  }

 private:
  void DetachDisk() {
    detached_ = true;
    if (storage_ != nullptr) storage_->Halt();
  }

  void Log(std::string_view line) {
    constexpr size_t kLogBytesMax = 1 << 20;
    MutexLock lock(mu_);
    log_.append(line).push_back('\n');
    if (log_.size() > kLogBytesMax) log_.erase(0, log_.size() - kLogBytesMax);
  }

  mutable Mutex mu_;
  std::string log_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> detached_{false};
  bool running_ = false;
  std::unique_ptr<Node> node_;
  engine::Storage* storage_ = nullptr;  // Owned by the node. Null if the node has no data_dir.
};

// TestClock: the clock of one node of a testing::Group. Reads of a paused clock block. Every thread
// of a node reads the clock frequently, so pausing the clock suspends the node.
//
// Thread-safety: thread-safe.
class TestClock final : public Clock {
 public:
  MonoTime Mono() const override {
    paused_.wait(true);
    return SystemClock().Mono();
  }
  WallTime Wall() const override {
    paused_.wait(true);
    return {SystemClock().Wall().ms + ahead_ms_};
  }

  void SetPaused(bool paused) {
    paused_ = paused;
    paused_.notify_all();
  }
  void Move(absl::Duration by) { ahead_ms_ += absl::ToInt64Milliseconds(by); }

 private:
  std::atomic<int> paused_{false};
  std::atomic<int64_t> ahead_ms_{0};
};

}  // namespace vigil

#endif  // VIGIL_TESTING_INCARNATION_H_
