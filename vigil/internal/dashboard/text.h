// How sizes and strings are written, for people and for JSON.
#ifndef VIGIL_INTERNAL_DASHBOARD_TEXT_H_
#define VIGIL_INTERNAL_DASHBOARD_TEXT_H_

#include <cstdint>
#include <string>

#include "vigil/status.h"

namespace vigil::dashboard {

std::string Bytes(uint64_t bytes);    // "12.3 MiB"
std::string Age(absl::Duration age);  // "1m3s"
// "b", "b (silent for 12s)" or "-".
std::string HolderOf(const LockStatus& lock);
// With its quotes. The result is ASCII, and has nothing that HTML takes for markup.
std::string JsonString(const std::string& text);

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_TEXT_H_
