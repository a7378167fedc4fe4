// ExceptionBarrier: catches what a callback of the application throws on a thread
// of the library, where it would end the process. The exception is logged and
// counted.
//
// Thread-safety: thread-safe. Lifetime: a handle; copies share the count.
#ifndef VIGIL_ENGINE_BASE_EXCEPTION_BARRIER_H_
#define VIGIL_ENGINE_BASE_EXCEPTION_BARRIER_H_

#include <atomic>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/logger.h"

namespace vigil {

class ExceptionBarrier {
 public:
  // A barrier with the same count, which logs to `logger`.
  ExceptionBarrier LoggingTo(Logger logger) const {
    ExceptionBarrier copy = *this;
    copy.logger_ = std::move(logger);
    return copy;
  }

  // Calls call(), and returns false if it threw. `name` is for the log.
  template <typename Call>
  bool Run(const char* name, const Call& call) const {
    try {
      call();
      return true;
    } catch (const std::exception& exception) {
      Report(name, exception.what());
    } catch (...) {
      Report(name, "not a std::exception");
    }
    return false;
  }

  // Returns a function that calls `call` behind this barrier.
  template <typename... Args>
  std::function<void(Args...)> Around(const char* name, std::function<void(Args...)> call) const {
    return [barrier = *this, name, call = std::move(call)](Args... args) {
      barrier.Run(name, [&] { call(std::forward<Args>(args)...); });
    };
  }

  uint64_t caught() const { return *caught_; }

 private:
  void Report(const char* name, const char* what) const {
    ++*caught_;
    LogMessage(logger_, LogSeverity::kWarning,
               absl::StrCat("the application's callback for ", name,
                            " threw an exception, which was ignored: ", what));
  }

  Logger logger_;
  std::shared_ptr<std::atomic<uint64_t>> caught_ = std::make_shared<std::atomic<uint64_t>>(0);
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_EXCEPTION_BARRIER_H_
