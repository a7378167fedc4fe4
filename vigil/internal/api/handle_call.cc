#include "vigil/internal/api/handle_call.h"

#include "vigil/internal/read/miss.h"

namespace vigil {

Handle::Handle(const KeyName& key) : size_(key.name.size()), database_(key.database) {
  if (size_ <= sizeof short_) {
    internal::CopyBytes(key.name, short_);
  } else {
    long_ = key.name;
  }
}

Handle::Handle(WriteCommands& target, const KeyName& key) : Handle(key) { blocking_ = &target; }

Handle::Handle(Async& target, const KeyName& key) : Handle(key) { async_ = &target; }

const absl::Status& NoSuchElement() {
  static constexpr char kMessage[] = "no such element";
  return Miss<kMessage>();
}

void HandleCall::AddKeys(const RuleAndKeys& rule) {
  const KeyOptions in{rule.database.value_or(handle_.key().database)};
  for (const std::string_view key : rule.keys) request_.AddKey({key, in});
}

[[gnu::flatten]] absl::Status HandleCall::Execute(internal::Outcome& outcome) {
  return internal::Access::ExecuteInPlace(internal::Access::BlockingTarget(handle_),
                                          request_.command(), outcome);
}

}  // namespace vigil
