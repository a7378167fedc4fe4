#include "vigil/server/process/grpc_log.h"

#include <grpc/support/log.h>

#if __has_include(<grpcpp/version_info.h>)
#include <grpcpp/version_info.h>
#endif

#include <atomic>
#include <cstdlib>
#include <iostream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/concurrency/clock.h"

namespace vigil::redis {

void LimitGrpcLog() {
  if (std::getenv("GRPC_VERBOSITY") != nullptr) return;
#if GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 65
  setenv("GRPC_VERBOSITY", "NONE", /*overwrite=*/0);
#else
  gpr_set_log_function([](gpr_log_func_args* entry) {
    constexpr int64_t kLinesPerMinute = 4;
    constexpr size_t kMessageBytesMax = 300;
    static std::atomic<int64_t> last_minute = 0;
    static std::atomic<int64_t> lines = 0;
    const int64_t minute = absl::ToInt64Minutes(SystemClock().Mono() - MonoTime{});
    if (last_minute.exchange(minute) != minute) lines = 0;
    if (++lines > kLinesPerMinute) return;
    const absl::string_view message = absl::string_view(entry->message).substr(0, kMessageBytesMax);
    std::cerr << absl::StrCat("gRPC: ", absl::CHexEscape(message), "\n");
  });
#endif
}

}  // namespace vigil::redis
