// Options as text, "name value": what is taken as a value is written as a text that means the same.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/internal/option_table.h"

namespace vigil::fuzz::option_text_fuzz {

void TryOne(std::string_view bytes) {
  const size_t space = bytes.find(' ');
  if (space == std::string_view::npos) return;
  const std::string name(bytes.substr(0, space));
  const auto changes = ParseOptions({{name, std::string(bytes.substr(space + 1))}});
  if (!changes.ok()) return;
  const Options options = WithChanges({}, *changes);
  if (!options.Validate().ok()) return;
  const OptionTexts texts = FormatOptions(options);
  const auto again = ParseOptions({{name, texts.at(name)}});
  Require(again.ok(), "what we write is a value");
  Require(FormatOptions(WithChanges({}, *again)) == texts, "it comes back as it was");
}

std::vector<std::string> Seeds() {
  return {"max_memory 17179869183gb", "priority 1k", "down_after 1.5s", "eviction s3-fifo",
          "labels a=1,zone=x=y"};
}

const bool kAdded = Add({"option_text", TryOne, Seeds});

}  // namespace vigil::fuzz::option_text_fuzz
