// A line of a shared node's journal: what the parser accepts is written as a line that means the same.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/c/journal_line.h"

namespace vigil::fuzz::journal_fuzz {

void TryOne(std::string_view bytes) {
  const auto kept = c::ParseJournalLine(std::string(bytes));
  if (!kept) return;
  const std::string line = c::FormatJournalLine(*kept);
  Require(line.find('\n') == line.size() - 1, "it is written as one line");
  const auto again = c::ParseJournalLine(line.substr(0, line.size() - 1));
  Require(again && again->kind == kept->kind && again->cache == kept->cache &&
              again->name == kept->name && again->is_set == kept->is_set,
          "it comes back as it was");
}

std::vector<std::string> Seeds() {
  return {"CACHE.INVALIDATE Yw== awo= SET", "CACHE.INVALIDATETAG Yw== dA==", "CACHE.CLEAR Yw=="};
}

const bool kAdded = Add({"journal", TryOne, Seeds});

}  // namespace vigil::fuzz::journal_fuzz
