#include "vigil/recipes/checks.h"

#include "absl/strings/str_cat.h"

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

}  // namespace vigil::recipes
