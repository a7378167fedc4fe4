// ExceptionBarrier catches exceptions that the application's callbacks throw on the library's
// threads, where an uncaught exception would end the process. Each exception is logged and counted.
//
// Thread-safety: thread-safe. Lifetime: copies of a barrier share one exception counter.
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
  // Returns a barrier that shares this barrier's counter, but logs to `logger`.
  ExceptionBarrier LoggingTo(Logger logger) const {
    ExceptionBarrier copy = *this;
    copy.logger_ = std::move(logger);
    return copy;
  }

  // Calls call(), and returns false if it threw. `name` identifies the callback in the log.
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

  // Returns a function that calls `call` through Run().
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
