#include "vigil/internal/cache_node/registry_value.h"

#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vigil {

std::string RegistryValue::Encode() const {
  std::string text = absl::StrCat(
      "vigil lineage=", lineage.value, " sequence=", sequence, " nonce=", nonce,
      " lease_ms=", absl::ToInt64Milliseconds(absl::Ceil(lease, absl::Milliseconds(1))));
  for (const std::string& address : addresses) absl::StrAppend(&text, " at=", address);
  return text;
}

std::optional<RegistryValue> RegistryValue::Decode(const std::string& text) {
  RegistryValue value;
  std::map<std::string, std::string> fields;
  for (const auto word : absl::StrSplit(text, ' ')) {
    std::pair<std::string, std::string> field = absl::StrSplit(word, absl::MaxSplits('=', 1));
    if (field.first == "at") value.addresses.push_back(field.second);
    fields.insert(std::move(field));
  }
  uint32_t lease_ms = 0;
  if (!fields.contains("vigil") || !absl::SimpleAtoi(fields["lineage"], &value.lineage.value) ||
      !absl::SimpleAtoi(fields["sequence"], &value.sequence) ||
      !absl::SimpleAtoi(fields["nonce"], &value.nonce) ||
      !absl::SimpleAtoi(fields["lease_ms"], &lease_ms))
    return std::nullopt;
  value.lease = absl::Milliseconds(lease_ms);
  return value;
}

std::optional<std::string> Released(const std::optional<std::string>& text, Lineage lineage) {
  const std::optional<RegistryValue> value = RegistryValue::Decode(text.value_or(""));
  if (!value || !lineage || value->lineage != lineage) return std::nullopt;
  return RegistryValue{lineage, value->sequence + 1, value->nonce}.Encode();
}

}  // namespace vigil
