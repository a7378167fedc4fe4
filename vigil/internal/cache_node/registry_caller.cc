#include "vigil/internal/cache_node/registry_caller.h"

#include <exception>

#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

absl::StatusOr<RegistryCall::Answer> CallRegistry(const RegistryCall& call, Registry& registry,
                                                  const std::string& group) {
  switch (call.kind) {
    case RegistryCall::Kind::kRead: {
      auto text = registry.Read(group, RegistryCall::kTimeout);
      if (!text.ok()) return text.status();
      return RegistryCall::Answer{.text = *std::move(text)};
    }
    case RegistryCall::Kind::kSwap: {
      const absl::StatusOr<bool> swapped =
          registry.CompareAndSwap(group, call.expected, call.desired, RegistryCall::kTimeout);
      if (!swapped.ok()) return swapped.status();
      return RegistryCall::Answer{.has_swapped = *swapped};
    }
    case RegistryCall::Kind::kDisconnect:
      registry.Disconnect();
      break;
  }
  return RegistryCall::Answer{};
}

}  // namespace

void RegistryCaller::Begin(const RegistryCall& call) {
  next_ = call;
  if (task_ != nullptr && task_->running()) return;
  next_.reset();
  Start(call.request, std::bind_front(CallRegistry, call));
}

std::optional<RegistryCaller::Answered> RegistryCaller::Poll() {
  if (task_ == nullptr || task_->running()) return std::nullopt;
  Answered answered = std::move(*answered_);
  if (absl::Status ran = std::exchange(task_, nullptr)->Await(); !ran.ok()) answered.answer = ran;
  if (const auto call = std::exchange(next_, std::nullopt)) Begin(*call);
  return answered;
}

void RegistryCaller::End(const ValueOwner& released, MonoTime deadline) {
  if (task_ != nullptr) task_->AwaitEnd(deadline);
  if (task_ != nullptr && task_->running()) return;
  Start(0, [released](Registry& registry, const std::string& group) {
    // If this fails, the next founder merely waits for the lease.
    const auto text = released.lineage ? registry.Read(group, RegistryCall::kTimeout)
                                       : std::optional<std::string>();
    if (const auto desired = Released(text.value_or(std::nullopt), released))
      registry.CompareAndSwap(group, *text, *desired, RegistryCall::kTimeout).IgnoreError();
    registry.Disconnect();
    return RegistryCall::Answer{};
  });
  task_->AwaitEnd(deadline);
}

void RegistryCaller::Start(uint64_t request, Work work) {
  answered_ =
      std::make_shared<Answered>(Answered{request, absl::UnknownError("it has not returned")});
  auto run = [registry = registry_, group = group_, answered = answered_,
              call = std::move(work)](const Limit&) {
    try {
      answered->answer = call(*registry, group);
    } catch (const std::exception& thrown) {
      return absl::UnknownError(absl::StrCat("it threw: ", thrown.what()));
    } catch (...) {
      return absl::UnknownError("it threw an exception");
    }
    return absl::OkStatus();
  };
  task_ = BlockingTask::Begin("vigil-registry", "the call of the registry", {}, std::move(run));
}

}  // namespace vigil
