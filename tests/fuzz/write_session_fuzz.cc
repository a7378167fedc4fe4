// What the group remembers of a forwarded write: what is read is
// written as the same again.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/internal/forward/write_session.h"

namespace vigil::fuzz::write_session_fuzz {

void TryOne(std::string_view bytes) {
  if (const auto entry = DecodeSessionEntry(bytes); entry.ok()) {
    const std::string written = EncodeSessionEntry(*entry);
    const auto again = DecodeSessionEntry(written);
    Require(again.ok() && again->sequence == entry->sequence &&
                again->result_status == entry->result_status &&
                EncodeSessionEntry(*again) == written,
            "an entry comes back as it was");
  }
}

std::vector<std::string> Seeds() {
  return {EncodeSessionEntry({.sequence = 300, .outcome = "outcome"}),
          EncodeSessionEntry({.sequence = 1, .result_status = absl::AbortedError("a condition")})};
}

const bool kAdded = Add({"write_session", TryOne, Seeds});

}  // namespace vigil::fuzz::write_session_fuzz
