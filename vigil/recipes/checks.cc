#include "vigil/recipes/checks.h"

#include "absl/strings/str_cat.h"
#include "vigil/client.h"
#include "vigil/node.h"

namespace vigil::recipes {

bool IsTransient(const absl::Status& error) {
  return absl::IsAborted(error) || absl::IsUnavailable(error) ||
         absl::IsDeadlineExceeded(error) || absl::IsResourceExhausted(error);
}

absl::Status InvalidOption(const char* option, const std::string& value,
                           const char* allowed) {
  return absl::InvalidArgumentError(
      absl::StrCat(option, " is ", value, "; allowed: ", allowed));
}

absl::Status CheckKeepsKeys(Store& store) {
  Admin* admin = nullptr;
  if (auto* node = dynamic_cast<Node*>(&store)) admin = &node->admin();
  if (auto* client = dynamic_cast<Client*>(&store)) admin = &client->admin();
  if (admin == nullptr) return absl::OkStatus();  // the application's own Store
  auto options = admin->ConfigGet();
  if (!options.ok()) return options.status();
  const std::string& policy = (*options)["eviction"];
  if (policy == "noeviction" || policy.starts_with("volatile-"))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "eviction is ", policy,
      ", which could evict a lock or a queue; set Options::eviction to "
      "kNoEviction or to a volatile policy"));
}

}  // namespace vigil::recipes
