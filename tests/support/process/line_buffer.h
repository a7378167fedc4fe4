// LineBuffer: turns the bytes that a pipe delivers into whole lines.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_LINE_BUFFER_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_LINE_BUFFER_H_

#include <optional>
#include <string>
#include <string_view>

namespace vigil::process {

class LineBuffer {
 public:
  void Append(std::string_view bytes) { bytes_ += bytes; }

  // Returns the next whole line without its newline, valid until Append(); nullopt if none is
  // complete. A line that a killed writer left unfinished is never returned.
  std::optional<std::string_view> Next() {
    const size_t end = bytes_.find('\n', begin_);
    if (end == std::string::npos) {
      // Once per batch of lines, not per line: erasing moves the rest.
      bytes_.erase(0, begin_);
      begin_ = 0;
      return std::nullopt;
    }
    const std::string_view line(bytes_.data() + begin_, end - begin_);
    begin_ = end + 1;
    return line;
  }

 private:
  std::string bytes_;
  size_t begin_ = 0;  // of the first line that was not returned yet
};

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_LINE_BUFFER_H_
