#include "vigil/postgres/connection_string.h"

#include <libpq-fe.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace vigil::postgres {
namespace {

absl::Status Malformed(const std::string& reason) {
  return absl::InvalidArgumentError(absl::StrCat(
      "the connection string of the registry ", reason,
      "; allowed: postgresql://USER:PASSWORD@HOST:PORT/DATABASE, or host=HOST dbname=DATABASE "
      "user=USER password='PASSWORD'"));
}

// libpq ends the password of a URI at the first @ or /, and takes the rest for the host or the
// database. It also takes "host?password=a@b" for a user at the host b.
bool HasMisplacedAtSign(const std::string& text) {
  if (!text.starts_with("postgresql://") && !text.starts_with("postgres://")) return false;
  const size_t last = text.rfind('@');
  return last != std::string::npos && text.find_first_of("@/?", text.find("//") + 2) != last;
}

bool IsPassword(const std::string& keyword) { return keyword.ends_with("password"); }

// Returns whether `value` seems to have swallowed what belongs elsewhere. After an unset variable, libpq
// reads "user= password=secret" as one user name. Without its host, "postgresql://shop:secret" has the
// password as its port.
bool HoldsAnotherParameter(const std::string& keyword, const std::string& value) {
  if (IsPassword(keyword)) return false;
  if (keyword == "port") return value.find_first_not_of("0123456789, ") != std::string::npos;
  if (keyword == "options") return absl::StrContains(value, "password=");
  return absl::StrContains(value, '=') || absl::StrContains(value, "://");
}

}  // namespace

absl::StatusOr<ConnectionString> ConnectionString::Parse(const std::string& text) {
  if (absl::StripAsciiWhitespace(text).empty()) return Malformed("is empty");
  if (absl::StrContains(text, '\0')) return Malformed("has a null character");
  if (HasMisplacedAtSign(text))
    return Malformed(
        "is ambiguous: within a name or a password, write @ as %40, / as %2F and ? as %3F");
  // Do not ask for libpq's error, because it quotes the string.
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(text.c_str(), nullptr), &PQconninfoFree);
  if (options == nullptr) return Malformed("is malformed, or has an unknown parameter");

  ConnectionString parsed;
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    if (option->val == nullptr) continue;
    if (HoldsAnotherParameter(option->keyword, option->val))
      return Malformed(absl::StrCat("has a malformed value for ", option->keyword));
    parsed.parameters_[option->keyword] = option->val;
  }
  // Of several hosts, take the primary.
  parsed.parameters_.try_emplace("target_session_attrs", "read-write");
  parsed.parameters_.try_emplace("fallback_application_name", "vigil");
  return parsed;
}

ConnectionString::Parameters ConnectionString::StartingAt(size_t first_host) const {
  Parameters rotated = parameters_;
  for (auto& [keyword, value] : rotated) {
    if (keyword != "host" && keyword != "hostaddr" && keyword != "port") continue;
    std::vector<std::string> items = absl::StrSplit(value, ',');
    const auto first = items.begin() + static_cast<ptrdiff_t>(first_host % items.size());
    std::rotate(items.begin(), first, items.end());
    value = absl::StrJoin(items, ",");
  }
  return rotated;
}

std::string ConnectionString::Redact(const std::string& message) const {
  std::string line = message;
  // The password may equal the name of the user or of the database.
  for (const auto& [keyword, value] : parameters_) {
    if (IsPassword(keyword) && !value.empty()) absl::StrReplaceAll({{value, "***"}}, &line);
  }
  return absl::StrJoin(absl::StrSplit(line, absl::ByAnyChar(" \t\n"), absl::SkipEmpty()), " ");
}

}  // namespace vigil::postgres
