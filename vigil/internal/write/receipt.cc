#include <charconv>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "vigil/operation.h"

namespace vigil {

std::string Receipt::ToString() const {
  return absl::StrCat(epoch, "-", index);
}

std::optional<Receipt> Receipt::Parse(std::string_view text) {
  Receipt receipt;
  const char* const end = text.data() + text.size();
  const char* const dash = std::from_chars(text.data(), end, receipt.epoch).ptr;
  if (dash != end) std::from_chars(dash + 1, end, receipt.index);
  if (receipt.ToString() != text) return std::nullopt;
  return receipt;
}

}  // namespace vigil
