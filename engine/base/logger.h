// Logger: the function that gets the log lines of a node. There is no global logger: each node has
// the one in its options, so several nodes can live in one process.
#ifndef VIGIL_ENGINE_BASE_LOGGER_H_
#define VIGIL_ENGINE_BASE_LOGGER_H_

#include <functional>
#include <string_view>

#include "vigil/status.h"

namespace vigil {

// Any thread of the node may call the logger. Each call passes one line without its newline. The
// logger must be thread-safe and must not call the node. An empty Logger disables logging.
using Logger = std::function<void(LogSeverity, std::string_view)>;

inline void LogMessage(const Logger& logger, LogSeverity level, std::string_view line) {
  if (logger) logger(level, line);
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_LOGGER_H_
