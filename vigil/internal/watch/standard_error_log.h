// StandardErrorLog: where the warnings of a node without a logger go. Standard
// error belongs to the application, so it gets few lines, and none while it is
// full or closed.
//
// Time: as an argument. Thread-safety: thread-compatible.
// REQUIRES: the calling thread is the library's own: it gets SIGPIPE blocked.
#ifndef VIGIL_INTERNAL_WATCH_STANDARD_ERROR_LOG_H_
#define VIGIL_INTERNAL_WATCH_STANDARD_ERROR_LOG_H_

#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "engine/base/clock.h"

namespace vigil {

class StandardErrorLog {
 public:
  // At most kLinesMax lines in each kPeriod.
  static constexpr int kLinesMax = 10;
  static constexpr absl::Duration kPeriod = absl::Minutes(1);

  // `node` may be empty. Tests give another `descriptor`.
  explicit StandardErrorLog(const std::string& node, int descriptor = 2);

  // False: the line was not written.
  bool Write(std::string_view warning, MonoTime now);

 private:
  const std::string prefix_;
  const int descriptor_;
  MonoTime period_ends_;
  int lines_left_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_STANDARD_ERROR_LOG_H_
