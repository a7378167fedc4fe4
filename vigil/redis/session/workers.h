// Workers: threads for calls that wait, so that those which serve clients never do.
// They exist only while there is work, and for a moment after it.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_REDIS_SESSION_WORKERS_H_
#define VIGIL_REDIS_SESSION_WORKERS_H_

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vigil::redis {

// Starts a thread that has a name, and leaves signals to the application.
// kResourceExhausted: the system refuses it.
absl::StatusOr<std::thread> StartThread(const char* name,
                                        std::function<void()> body);

class Workers {
 public:
  ~Workers() { Stop(); }

  // An error means that `task` will not run.
  absl::Status Run(std::function<void()> task);
  // Drops the tasks that have not begun, and waits for the others.
  void Stop();

 private:
  void Work(std::list<std::thread>::iterator self);

  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  std::deque<std::function<void()>> tasks_;
  std::list<std::thread> threads_;
  std::thread ended_;  // joined by the next one that ends
  size_t idle_ = 0;
  bool stopped_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_WORKERS_H_
