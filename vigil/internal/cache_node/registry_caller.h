// RegistryCaller: makes the calls of a Registry, one at a time, each on a thread of its own. A database
// that hangs therefore holds up neither the supervisor nor Close.
//
// Thread-safety: thread-compatible. Lifetime: a call may outlast this object.
#ifndef VIGIL_INTERNAL_CACHE_NODE_REGISTRY_CALLER_H_
#define VIGIL_INTERNAL_CACHE_NODE_REGISTRY_CALLER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "vigil/internal/cache_node/registration.h"
#include "vigil/internal/tasks/blocking_task.h"
#include "vigil/registry.h"

namespace vigil {

class RegistryCaller {
 public:
  struct Answered {
    uint64_t request = 0;
    absl::StatusOr<RegistryCall::Answer> answer;
  };

  RegistryCaller(std::shared_ptr<Registry> registry, std::string group)
      : registry_(std::move(registry)), group_(std::move(group)) {}

  // Begins `call` as soon as the previous call has returned, in the place of any call that still waits
  // for that. Does not block.
  void Begin(const RegistryCall& call);
  // Returns the answer of the last call, if that has arrived. Call this regularly.
  std::optional<Answered> Poll();
  // Releases the value if it is one of `released`, and disconnects. Waits for that until `deadline`.
  void End(const ValueOwner& released, MonoTime deadline);

 private:
  using Work =
      std::function<absl::StatusOr<RegistryCall::Answer>(Registry&, const std::string& group)>;

  void Start(uint64_t request, Work work);

  const std::shared_ptr<Registry> registry_;
  const std::string group_;
  std::optional<RegistryCall> next_;
  std::shared_ptr<BlockingTask> task_;
  std::shared_ptr<Answered> answered_;  // The thread of `task_` writes this, until that has ended.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_REGISTRY_CALLER_H_
