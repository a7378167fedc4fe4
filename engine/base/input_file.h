// InputFile is a file that is open for reading. It replaces std::ifstream, which does not set
// O_CLOEXEC and so would leak its descriptor to programs that the application starts.
#ifndef VIGIL_ENGINE_BASE_INPUT_FILE_H_
#define VIGIL_ENGINE_BASE_INPUT_FILE_H_

#include <cstdio>
#include <memory>
#include <optional>
#include <string>

namespace vigil {

struct CloseInputFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using InputFile = std::unique_ptr<std::FILE, CloseInputFile>;

// Returns null if the file cannot be opened.
inline InputFile OpenInputFile(const std::string& path) {
  return InputFile(std::fopen(path.c_str(), "rbe"));  // The mode "e" sets O_CLOEXEC.
}

// Returns the contents of the file, or nullopt if the file cannot be opened or read.
inline std::optional<std::string> ReadWholeFile(const std::string& path) {
  const InputFile file = OpenInputFile(path);
  if (file == nullptr) return std::nullopt;
  std::string content;
  char buffer[4096];
  while (const size_t bytes = std::fread(buffer, 1, sizeof(buffer), file.get()))
    content.append(buffer, bytes);
  if (std::ferror(file.get())) return std::nullopt;
  return content;
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_INPUT_FILE_H_
