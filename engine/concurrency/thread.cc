#include "engine/concurrency/thread.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>

#include <chrono>
#include <exception>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"

namespace vigil {
namespace {

constexpr std::chrono::milliseconds kStartAgainAfter{10};

// Blocks signals on the current thread while this object lives. Threads that are started meanwhile
// inherit the mask. SIGPROF and signals that a thread causes itself stay unblocked.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int own : {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGPROF, SIGSEGV, SIGSYS, SIGTRAP}) {
      sigdelset(&blocked, own);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_;
};

// Starts a thread that runs `body`. If the system refuses, returns a thread that is not joinable,
// and leaves `body` unchanged.
std::thread Spawn(const std::string& name, std::function<void()>& body) {
  std::shared_ptr<std::function<void()>> held;
  const SignalsBlocked inherited;
  try {
    held = std::make_shared<std::function<void()>>(std::move(body));
    return std::thread([name = name.substr(0, 15), held] {
      pthread_setname_np(pthread_self(), name.c_str());
      // Catch std::bad_alloc as a last resort. A body that must continue after a failed allocation
      // catches the exception itself.
      CatchBadAlloc(std::exchange(*held, nullptr));
    });
  } catch (const std::exception&) {
    if (held != nullptr) body = std::move(*held);
    return {};
  }
}

}  // namespace

Thread::Thread(const std::string& name, std::function<void()> body) {
  while (!(thread_ = Spawn(name, body)).joinable()) std::this_thread::sleep_for(kStartAgainAfter);
}

bool Thread::Launch(const std::string& name, std::function<void()> body) {
  std::thread spawned = Spawn(name, body);
  if (!spawned.joinable()) return false;
  Join();
  thread_ = std::move(spawned);
  return true;
}

absl::StatusOr<Thread> Thread::Start(const std::string& name, std::function<void()> body) {
  Thread started;
  if (started.Launch(name, std::move(body))) return started;
  return absl::ResourceExhaustedError(
      absl::StrCat("the system refuses another thread (", name,
                   "), so nothing was done; see ulimit -u, ulimit -v and pids.max"));
}

// Counts by actually starting threads. There is no other way, because the limits on threads are
// shared with other processes. The function uses pthreads directly: a std::thread calls free() on
// the new thread, which would permanently create a malloc arena for it.
size_t Thread::Available(size_t wanted) {
  sem_t may_end;
  sem_init(&may_end, 0, 0);
  const auto wait = [](void* semaphore) -> void* {
    while (sem_wait(static_cast<sem_t*>(semaphore)) != 0) continue;
    return nullptr;
  };
  std::vector<pthread_t> threads(wanted);
  size_t started = 0;
  const SignalsBlocked inherited;
  while (started < wanted && pthread_create(&threads[started], nullptr, wait, &may_end) == 0) {
    ++started;
  }
  for (size_t i = 0; i < started; ++i) sem_post(&may_end);
  for (size_t i = 0; i < started; ++i) pthread_join(threads[i], nullptr);
  sem_destroy(&may_end);
  return started;
}

size_t Thread::StackBytes() {
  pthread_attr_t defaults;
  pthread_attr_init(&defaults);
  size_t bytes = 0;
  pthread_attr_getstacksize(&defaults, &bytes);
  pthread_attr_destroy(&defaults);
  return bytes;
}

}  // namespace vigil
