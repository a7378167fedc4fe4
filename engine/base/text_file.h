// Reads the files that users save with an editor: configurations, ACL files, secrets and
// certificates. Editors on Windows begin such a file with a byte order mark.
#ifndef VIGIL_ENGINE_BASE_TEXT_FILE_H_
#define VIGIL_ENGINE_BASE_TEXT_FILE_H_

#include <cerrno>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/input_file.h"

namespace vigil {

inline std::string WithoutByteOrderMark(std::string text) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  if (text.starts_with(kMark)) text.erase(0, kMark.size());
  return text;
}

// Returns the contents of the file without a byte order mark. The lines keep their ends, which may
// be CRLF. An error names the file. A file in UTF-16 gets kInvalidArgument.
inline absl::StatusOr<std::string> ReadTextFile(const std::string& path) {
  std::optional<std::string> text = ReadWholeFile(path);
  if (!text) return absl::ErrnoToStatus(errno, path);
  // The zero byte of the first character tells UTF-16 from a secret of random bytes.
  if (text->size() >= 4 && ((text->starts_with("\xFF\xFE") && (*text)[3] == '\0') ||
                            (text->starts_with("\xFE\xFF") && (*text)[2] == '\0')))
    return absl::InvalidArgumentError(path + " is in UTF-16; save it as UTF-8");
  return WithoutByteOrderMark(*std::move(text));
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_TEXT_FILE_H_
