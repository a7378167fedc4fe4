// Logger: the function that gets the log lines of a node. There is no global
// logger: each node has the one in its options, so several nodes can live in
// one process.
#ifndef VIGIL_ENGINE_BASE_LOGGER_H_
#define VIGIL_ENGINE_BASE_LOGGER_H_

#include <functional>
#include <string_view>

#include "vigil/status.h"

namespace vigil {

// Called from any thread of the node, one line at a time without its newline.
// Must be thread-safe and must not call the node. Empty: nothing is logged.
using Logger = std::function<void(LogSeverity, std::string_view)>;

inline void LogMessage(const Logger& logger, LogSeverity level, std::string_view line) {
  if (logger) logger(level, line);
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_LOGGER_H_
