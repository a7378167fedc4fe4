// Thread: a named thread that joins in its destructor. The names, as `ps -L`
// shows them, are listed in vigil/README.md.
//
// Signals are for the application's threads: a Thread blocks them, and so do the
// threads that gRPC and RocksDB start from it.
#ifndef VIGIL_ENGINE_CONCURRENCY_THREAD_H_
#define VIGIL_ENGINE_CONCURRENCY_THREAD_H_

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "engine/base/out_of_memory.h"

namespace vigil {

class Thread {
 public:
  Thread() = default;
  // `name` is cut to the 15 bytes that Linux keeps. While the system refuses
  // another thread, this waits: to be late is better than to end the process.
  Thread(const std::string& name, std::function<void()> body);
  // Returns kResourceExhausted instead. For work whose caller can be told.
  static absl::StatusOr<Thread> Start(const std::string& name, std::function<void()> body);
  // For work that the caller can do itself, if this returns false. It does not throw.
  bool TryStart(const auto& name, const auto& body) {
    bool started = false;
    HadMemory([&] { started = Launch(name, body); });
    return started;
  }
  ~Thread() { Join(); }
  Thread(Thread&&) = default;
  Thread& operator=(Thread&& other) noexcept {
    Join();
    thread_ = std::move(other.thread_);
    return *this;
  }

  void Join() {
    if (thread_.joinable()) thread_.join();
  }
  // Lets the thread run on by itself. Nothing that it uses may be destroyed
  // before it ends.
  void Detach() { thread_.detach(); }
  // How many threads the machine runs at the same time; at least 1.
  static size_t Cores() { return std::max(1u, std::thread::hardware_concurrency()); }
  // How many more threads can be started now, up to `wanted`.
  static size_t Available(size_t wanted);
  // The address space of each.
  static size_t StackBytes();
  bool IsCurrent() const { return thread_.get_id() == std::this_thread::get_id(); }

 private:
  bool Launch(const std::string& name, std::function<void()> body);

  std::thread thread_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_THREAD_H_
