#include "vigil/testing/incarnation.h"

#include <utility>

#include "engine/rocksdb/storage.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/testing/detachable_storage.h"

namespace vigil {

absl::Status Incarnation::Start(
    Options options, GroupNetwork& network, const Clock& clock,
    const std::map<std::string, Procedure>& procedures) {
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  options.logger = [this, next = options.logger](LogSeverity severity,
                                                 std::string_view line) {
    if (detached_) return;  // it would complain about its disk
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
  auto node = NodeImpl::Open(options, {.timeout = absl::InfiniteDuration()},
                             open_storage, network.ForNode(address, clock),
                             nullptr, &clock);
  if (!node.ok()) return node.status();
  node_ = *std::move(node);
  running_ = true;
  for (const auto& [name, procedure] : procedures) {
    auto registered = node_->RegisterProcedure(name, procedure);
    if (!registered.ok()) return registered.status();
    procedures_.push_back(*std::move(registered));
  }
  network.Admit(address);
  return absl::OkStatus();
}

void Incarnation::Stop() {
  if (!std::exchange(running_, false)) return;
  node_->Close().IgnoreError();
  DetachDisk();
}

void Incarnation::Kill() {
  if (!running_) return;
  static_cast<NodeImpl&>(*node_).Abandon();
  DetachDisk();
  Stop();
}

void Incarnation::DetachDisk() {
  detached_ = true;
  if (storage_ != nullptr) storage_->Halt();
}

std::string Incarnation::log() const {
  MutexLock lock(mu_);
  return log_;
}

void Incarnation::Log(std::string_view line) {
  constexpr size_t kLogBytesMax = 1 << 20;
  MutexLock lock(mu_);
  log_.append(line).push_back('\n');
  if (log_.size() > kLogBytesMax) log_.erase(0, log_.size() - kLogBytesMax);
}

}  // namespace vigil
