// Sprintf formats like absl::StrFormat, but throws std::bad_alloc if memory runs out.
// absl::StrFormat would end the process instead, because it appends to its result in a destructor.
#ifndef VIGIL_ENGINE_BASE_SPRINTF_H_
#define VIGIL_ENGINE_BASE_SPRINTF_H_

#include <cstddef>
#include <string>

#include "absl/strings/str_format.h"

namespace vigil {

template <typename... Arguments>
std::string Sprintf(const absl::FormatSpec<Arguments...>& format, const Arguments&... arguments) {
  char most[128];
  const auto size = static_cast<size_t>(absl::SNPrintF(most, sizeof most, format, arguments...));
  if (size < sizeof most) return std::string(most, size);
  std::string text(size, '\0');
  absl::SNPrintF(text.data(), size + 1, format, arguments...);
  return text;
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_SPRINTF_H_
