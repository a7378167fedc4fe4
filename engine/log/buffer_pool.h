// BufferPool: keeps a few buffers that a log has dropped, for its next chunks.
//
// To free them would not do. malloc takes memory from an arena of the calling
// thread, and keeps what is freed for that arena. Each thread that writes for a
// while would leave a whole log's worth of free memory behind.
#ifndef VIGIL_ENGINE_LOG_BUFFER_POOL_H_
#define VIGIL_ENGINE_LOG_BUFFER_POOL_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/mutex.h"
#include "engine/log/buffer_source.h"

namespace vigil::engine {

class BufferPool final : public BufferSource {
 public:
  // A full log drops one chunk for each that it begins; a replica's, a few for
  // one message.
  static constexpr size_t kBuffersMax = 4;

  std::string Take() override {
    MutexLock lock(mu_);
    if (buffers_.empty()) return {};
    std::string buffer = std::move(buffers_.back());
    buffers_.pop_back();
    return buffer;
  }

  void Give(std::string buffer) override {
    buffer.clear();
    MutexLock lock(mu_);
    if (buffers_.size() < kBuffersMax) buffers_.push_back(std::move(buffer));
  }

 private:
  Mutex mu_;
  std::vector<std::string> buffers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_BUFFER_POOL_H_
