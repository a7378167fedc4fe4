// Thread: a named thread that joins in its destructor. The names, as `ps -L` shows them, are listed
// in vigil/README.md.
//
// Signals are for the application's threads: a Thread blocks them, and so do the threads that gRPC
// and RocksDB start from it.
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
  // Starts a thread. `name` is truncated to Linux's limit of 15 bytes. If the system refuses a new
  // thread, the constructor retries until it succeeds, because a delay is better than a crash.
  Thread(const std::string& name, std::function<void()> body);
  // Like the constructor, but returns kResourceExhausted instead of retrying. Use it where the
  // error can be reported to a caller.
  static absl::StatusOr<Thread> Start(const std::string& name, std::function<void()> body);
  // Returns false if no thread can be started, and never throws. Use it for work that the caller
  // can do itself in that case.
  bool TryStart(const auto& name, const auto& body) {
    bool started = false;
    CatchBadAlloc([&] { started = Launch(name, body); });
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
  // Detaches the thread. Everything that the thread uses must stay alive until it exits.
  void Detach() { thread_.detach(); }
  // Returns the number of hardware threads, which is at least 1.
  static size_t Cores() { return std::max(1u, std::thread::hardware_concurrency()); }
  // Returns how many more threads can be started now, counting no further than `wanted`.
  static size_t Available(size_t wanted);
  // Returns the address space that the stack of each thread takes.
  static size_t StackBytes();
  bool IsCurrent() const { return thread_.get_id() == std::this_thread::get_id(); }

 private:
  bool Launch(const std::string& name, std::function<void()> body);

  std::thread thread_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_THREAD_H_
