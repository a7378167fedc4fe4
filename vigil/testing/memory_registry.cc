#include <map>
#include <memory>
#include <optional>
#include <string>

#include "engine/concurrency/mutex.h"
#include "vigil/testing.h"

namespace vigil::testing {

struct MemoryRegistry::State {
  absl::Status Check() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    return is_available ? absl::OkStatus() : absl::UnavailableError("the registry is unavailable");
  }

  Mutex mu;
  bool is_available ABSL_GUARDED_BY(mu) = true;
  std::map<std::string, std::optional<std::string>> values ABSL_GUARDED_BY(mu);
};

MemoryRegistry::MemoryRegistry() : state_(std::make_unique<State>()) {}
MemoryRegistry::~MemoryRegistry() = default;

void MemoryRegistry::SetAvailable(bool is_available) {
  const MutexLock lock(state_->mu);
  state_->is_available = is_available;
}

absl::StatusOr<std::optional<std::string>> MemoryRegistry::Read(const std::string& group,
                                                                absl::Duration /*timeout*/) {
  const MutexLock lock(state_->mu);
  if (absl::Status s = state_->Check(); !s.ok()) return s;
  return state_->values[group];
}

absl::StatusOr<bool> MemoryRegistry::CompareAndSwap(const std::string& group,
                                                    const std::optional<std::string>& expected,
                                                    const std::string& desired,
                                                    absl::Duration /*timeout*/) {
  const MutexLock lock(state_->mu);
  if (absl::Status s = state_->Check(); !s.ok()) return s;
  std::optional<std::string>& value = state_->values[group];
  if (value != expected) return false;
  value = desired;
  return true;
}

}  // namespace vigil::testing
