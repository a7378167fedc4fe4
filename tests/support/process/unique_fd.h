// UniqueFd: a file descriptor that closes itself.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_UNIQUE_FD_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_UNIQUE_FD_H_

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/time/time.h"

namespace vigil::process {

class UniqueFd {
 public:
  UniqueFd() = default;
  explicit UniqueFd(int fd) : fd_(fd) {}
  ~UniqueFd() { Reset(); }
  UniqueFd(UniqueFd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  UniqueFd& operator=(UniqueFd&& other) noexcept {
    if (this != &other) {
      Reset();
      fd_ = std::exchange(other.fd_, -1);
    }
    return *this;
  }

  int get() const { return fd_; }
  bool valid() const { return fd_ >= 0; }
  void Reset() {
    if (const int fd = std::exchange(fd_, -1); fd >= 0) close(fd);
  }

 private:
  int fd_ = -1;
};

// `time` as an argument of poll(). Rounded up, so that the last millisecond before a deadline is
// not spent spinning.
inline int PollTimeout(absl::Duration time) {
  return static_cast<int>(
      absl::ToInt64Milliseconds(absl::Ceil(std::min(time, absl::Hours(1)), absl::Milliseconds(1))));
}

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_UNIQUE_FD_H_
