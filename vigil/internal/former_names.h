// The options that had another name in version 0.4. The option lines of the C API accept the former
// names. The admin service sends the former names, because a client of version 0.4 expects them.
// All functions are pure.
#ifndef VIGIL_INTERNAL_FORMER_NAMES_H_
#define VIGIL_INTERNAL_FORMER_NAMES_H_

#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "vigil/options.h"

namespace vigil {

struct RenamedOption {
  std::string_view former;
  std::string_view current;
};
inline constexpr RenamedOption kRenamedOptions[] = {
    {"key_bytes_max", "max_key_bytes"},
    {"value_bytes_max", "max_value_bytes"},
    {"async_operations_max", "max_async_operations"},
    {"tls_authority_file", "tls_ca_file"}};

// Replaces a former name or value of one option by the current one.
inline void UpdateSpelling(std::string& name, std::string& value) {
  for (const auto& [former, current] : kRenamedOptions) {
    if (name == former) name = current;
  }
  if (name == "on_storage_failure" && absl::AsciiStrToLower(value) == "go-on-in-memory")
    value = "continue-in-memory";
}

// Returns `texts` with all former names and values replaced by the current ones. A client applies
// this to the options that it receives.
inline OptionTexts WithCurrentNames(const OptionTexts& texts) {
  OptionTexts updated;
  for (std::pair<std::string, std::string> option : texts) {
    UpdateSpelling(option.first, option.second);
    updated.insert(std::move(option));
  }
  return updated;
}

// Returns `texts` with the renamed options under their former names, for the admin service to send.
inline OptionTexts WithFormerNames(OptionTexts texts) {
  for (const auto& [former, current] : kRenamedOptions) {
    if (auto option = texts.extract(std::string(current)))
      texts.emplace(former, std::move(option.mapped()));
  }
  return texts;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORMER_NAMES_H_
