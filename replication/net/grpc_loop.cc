#include "replication/net/grpc_loop.h"

#include <grpcpp/ext/health_check_service_server_builder_option.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "engine/base/out_of_memory.h"
#include "engine/concurrency/clock.h"
#include "replication/net/grpc_service.h"

namespace vigil::replication {
namespace {

// Answers a call to an unknown method, which gRPC 1.51 would leave unanswered. The object deletes
// itself when the call ends.
class UnknownCall {
 public:
  static void Await(GrpcLoop& loop, grpc::AsyncGenericService& service) {
    UnknownCall& call = *new UnknownCall(loop, service);
    service.RequestCall(&call.context_, &call.stream_, loop.queue(), loop.queue(), &call.accepted_);
  }

 private:
  UnknownCall(GrpcLoop& loop, grpc::AsyncGenericService& service)
      : loop_(loop), service_(service) {}

  void OnAccepted(bool ok) {
    if (!ok) return delete this;  // the server is shut down
    Await(loop_, service_);
    unauthenticated_.emplace(loop_.unauthenticated_calls(), context_);
    stream_.Finish({grpc::UNIMPLEMENTED, "no such method"}, &finished_);
  }

  GrpcLoop& loop_;
  grpc::AsyncGenericService& service_;
  const GrpcLoop::ServerCall counted_{loop_};
  grpc::GenericServerContext context_;
  std::optional<UnauthenticatedCalls::Entry> unauthenticated_;
  grpc::GenericServerAsyncReaderWriter stream_{&context_};
  GrpcEvent accepted_{[this](bool ok) { OnAccepted(ok); }};
  GrpcEvent finished_{[this](bool) { delete this; }};
};

// Removes the plugins that the process has registered for all its gRPC servers, such as reflection
// and channelz. They are meant for the application's server. On this one they would answer without
// authentication, on threads of their own.
class WithoutPlugins final : public grpc::ServerBuilderOption {
  void UpdateArguments(grpc::ChannelArguments*) override {}
  void UpdatePlugins(std::vector<std::unique_ptr<grpc::ServerBuilderPlugin>>* plugins) override {
    plugins->clear();
  }
};

}  // namespace

GrpcLoop::GrpcLoop()
    : queue_(builder_.AddCompletionQueue()), posted_event_{[this](bool) { RunPosted(); }} {
  MutexLock lock(mu_);
  threads_.reserve(2);
  threads_.emplace_back("vigil-net", [this] { Run(/*polls=*/true); });
  threads_.emplace_back("vigil-net", [this] { Run(/*polls=*/false); });
}

GrpcLoop::~GrpcLoop() {
  StopServer();
  queue_->Shutdown();
  std::vector<Thread> threads;
  {
    MutexLock lock(mu_);
    while (!ended_) changed_.Wait(mu_);
    threads.swap(threads_);
  }
  for (Thread& thread : threads) thread.Join();
  MutexLock lock(alarm_mu_);  // Wait for a Post() that is still setting the alarm.
}

bool GrpcLoop::StartServer(const std::vector<GrpcService*>& services) {
  for (GrpcService* service : services) builder_.RegisterService(service);
  builder_.RegisterAsyncGenericService(&unknown_methods_);
  builder_.SetOption(std::make_unique<WithoutPlugins>());
  // gRPC's default health service is process-wide, too, and would collide with the node's own.
  builder_.SetOption(std::make_unique<grpc::HealthCheckServiceServerBuilderOption>(nullptr));
  server_ = builder_.BuildAndStart();
  if (server_ == nullptr) return false;
  for (GrpcService* service : services) service->Serve(*this);
  UnknownCall::Await(*this, unknown_methods_);
  return true;
}

void GrpcLoop::StopServer() {
  if (server_ == nullptr) return;
  server_->Shutdown(std::chrono::system_clock::now());
  // Wait until all incoming calls are freed. Shutdown() does not wait for calls whose connection
  // has ended.
  MutexLock lock(mu_);
  while (server_calls_ > 0) server_idle_.Wait(mu_);
}

void GrpcLoop::Count(int calls) {
  MutexLock lock(mu_);
  server_calls_ += calls;
  if (server_calls_ == 0) server_idle_.NotifyAll();
}

void GrpcLoop::Post(std::function<void()> work) {
  {
    MutexLock lock(mu_);
    posted_.push_back(std::move(work));
    if (posted_.size() > 1) return;
  }
  // Set the alarm without holding mu_. The woken thread needs mu_, and may preempt this thread.
  MutexLock lock(alarm_mu_);
  alarm_.Set(queue_.get(), gpr_inf_past(GPR_CLOCK_MONOTONIC), &posted_event_);
}

void GrpcLoop::RunPosted() {
  std::vector<std::function<void()>> posted;
  {
    MutexLock lock(mu_);
    posted.swap(posted_);
  }
  for (const auto& work : posted) CatchBadAlloc(std::cref(work));
}

void GrpcLoop::Run(bool polls) {
  // If memory runs out, one event is lost and its call times out. Polling resumes for the other
  // calls.
  for (bool has_polled = polls; polls || RunWatchdog(has_polled); has_polled = true)
    polls = !CatchBadAlloc([this] { Poll(); });
}

// Handles events until another thread has become the poller, or the queue has shut down.
void GrpcLoop::Poll() {
  poller_ = std::this_thread::get_id();
  void* tag = nullptr;
  bool ok = false;
  while (queue_->Next(&tag, &ok)) {
    const uint64_t work = handoff_.Begin();
    if (watchdog_sleeps_) {
      MutexLock lock(mu_);
      if (watchdog_sleeps_.exchange(false)) changed_.NotifyAll();
    }
    CatchBadAlloc([&] { static_cast<GrpcEvent*>(tag)->done(ok); });
    if (!handoff_.End(work)) return;
  }
  MutexLock lock(mu_);
  ended_ = true;
  changed_.NotifyAll();
}

// Runs the calling thread as the watchdog, which takes over polling if a handler blocks the polling
// thread. Returns true when the thread has become the poller, and false when it should exit.
//
// A former poller that is no longer blocked replaces the watchdog that was started in the meantime.
// So the same two threads take turns. This saves memory, because malloc keeps buffers for every
// thread that has ever polled.
bool GrpcLoop::RunWatchdog(bool has_polled) {
  const SystemClock clock;
  const std::thread::id self = std::this_thread::get_id();
  MutexLock lock(mu_);
  if (has_polled || watchdog_ == std::thread::id()) {
    watchdog_ = self;
    changed_.NotifyAll();
  }
  uint64_t seen = 0;
  absl::Duration pause = LoopHandoff::kPauseMin;
  while (!ended_ && watchdog_ == self) {
    // Before an indefinite sleep, set the flag that asks the poller for a wake-up, and then check
    // for new events. Either the poller sees the flag or this check sees its event, so no wake-up
    // is lost.
    watchdog_sleeps_ = pause == absl::InfiniteDuration();
    if (!watchdog_sleeps_ || !handoff_.HasWorkedSince(seen))
      changed_.WaitUntil(mu_, clock.Mono() + pause);
    if (watchdog_ != self) break;
    watchdog_sleeps_ = false;
    const uint64_t before = seen;
    if (!handoff_.TakeIfStuck(seen)) {
      pause = LoopHandoff::NextPause(pause, before, seen);
      continue;
    }
    // This thread becomes the poller, so a new watchdog is needed.
    watchdog_ = {};
    // If no thread can be started, the blocked poller becomes the watchdog when its handler
    // returns.
    if (auto next = Thread::Start("vigil-net", [this] { Run(/*polls=*/false); }); next.ok())
      threads_.push_back(*std::move(next));
    return true;
  }
  if (!ended_) Retire();
  return false;
}

// Detaches the calling thread, which is no longer needed and is about to exit.
void GrpcLoop::Retire() {
  const auto own = std::ranges::find_if(threads_, &Thread::IsCurrent);
  if (own == threads_.end()) return;  // The destructor is already joining this thread.
  own->Detach();
  threads_.erase(own);
}

}  // namespace vigil::replication
