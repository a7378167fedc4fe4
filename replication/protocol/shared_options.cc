#include "replication/protocol/shared_options.h"

#include "absl/strings/str_cat.h"

namespace vigil::replication {

std::string Difference(const SharedOptions& here, const SharedOptions& there) {
  for (const auto& [name, value] : here) {
    const auto theirs = there.find(name);
    if (theirs != there.end() && theirs->second != value) {
      return absl::StrCat("option '", name, "' is ", theirs->second,
                          " there and ", value, " here");
    }
  }
  return {};
}

}  // namespace vigil::replication
