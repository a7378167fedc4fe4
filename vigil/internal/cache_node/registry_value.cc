#include "vigil/internal/cache_node/registry_value.h"

#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vigil {

namespace {

uint64_t WholeMilliseconds(absl::Duration time) {
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(absl::Ceil(time, absl::Milliseconds(1))));
}

}  // namespace

std::string RegistryValue::Encode() const {
  std::string text = absl::StrCat("vigil lineage=", lineage.value, " sequence=", sequence,
                                  " nonce=", nonce, " lease_ms=", WholeMilliseconds(lease));
  const auto add_unless_zero = [&](const char* word, uint64_t number) {
    if (number != 0) absl::StrAppend(&text, word, number);
  };
  add_unless_zero(" lock_ms=", WholeMilliseconds(lock_ttl));
  add_unless_zero(" embargo_ms=", WholeMilliseconds(embargo));
  add_unless_zero(" token_base=", token_base);
  add_unless_zero(" index=", index);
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
  uint32_t lease_ms = 0, lock_ms = 0, embargo_ms = 0;
  const auto parse_if_any = [&](const char* name, auto& number) {
    return !fields.contains(name) || absl::SimpleAtoi(fields[name], &number);
  };
  if (!fields.contains("vigil") || !absl::SimpleAtoi(fields["lineage"], &value.lineage.value) ||
      !absl::SimpleAtoi(fields["sequence"], &value.sequence) ||
      !absl::SimpleAtoi(fields["nonce"], &value.nonce) ||
      !absl::SimpleAtoi(fields["lease_ms"], &lease_ms) || !parse_if_any("lock_ms", lock_ms) ||
      !parse_if_any("embargo_ms", embargo_ms) || !parse_if_any("token_base", value.token_base) ||
      !parse_if_any("index", value.index))
    return std::nullopt;
  value.lease = absl::Milliseconds(lease_ms);
  value.lock_ttl = absl::Milliseconds(lock_ms);
  value.embargo = absl::Milliseconds(embargo_ms);
  return value;
}

std::optional<std::string> Released(const std::optional<std::string>& text,
                                    const ValueOwner& owner) {
  std::optional<RegistryValue> value = RegistryValue::Decode(text.value_or(""));
  if (!value || !owner.lineage || !owner.Owns(*value)) return std::nullopt;
  value->lineage = owner.lineage;
  ++value->sequence;
  value->lease = {};
  value->addresses.clear();
  return value->Encode();
}

}  // namespace vigil
