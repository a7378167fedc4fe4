#include "vigil/internal/dashboard/text.h"

#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace vigil::dashboard {

std::string Bytes(uint64_t bytes) {
  if (bytes < 1024) return absl::StrCat(bytes, " B");
  double amount = static_cast<double>(bytes) / 1024;
  const char* unit = "KMGTPE";
  for (; amount >= 1024; amount /= 1024) ++unit;
  return absl::StrFormat("%.1f %ciB", amount, *unit);
}

std::string Age(absl::Duration age) {
  return absl::FormatDuration(absl::Trunc(age, absl::Seconds(1)));
}

std::string HolderOf(const LockStatus& lock) {
  if (lock.holder.empty()) return "-";
  return lock.silence < lock.ttl
             ? lock.holder
             : lock.holder + " (silent for " + Age(lock.silence) + ")";
}

std::string JsonString(const std::string& text) {
  std::string json = "\"";
  for (const unsigned char c : text) {
    const bool plain =
        absl::ascii_isprint(c) && std::strchr("\"\\<>&", c) == nullptr;
    json += plain ? std::string(1, static_cast<char>(c))
                  : absl::StrFormat("\\u%04x", c);
  }
  return json + '"';
}

}  // namespace vigil::dashboard
