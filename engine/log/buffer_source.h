// BufferSource: the port through which a LogRing uses the memory of dropped
// chunks again.
//
// Thread-safety: thread-safe. A chunk is given back by whoever reads it last.
#ifndef VIGIL_ENGINE_LOG_BUFFER_SOURCE_H_
#define VIGIL_ENGINE_LOG_BUFFER_SOURCE_H_

#include <string>

namespace vigil::engine {

class BufferSource {
 public:
  virtual ~BufferSource() = default;

  // An empty string: with the capacity of one that was given, or a new one.
  virtual std::string Take() = 0;
  virtual void Give(std::string buffer) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_BUFFER_SOURCE_H_
