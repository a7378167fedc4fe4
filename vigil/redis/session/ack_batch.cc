#include "vigil/redis/session/ack_batch.h"

#include <algorithm>
#include <new>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "vigil/internal/hooks.h"

namespace vigil::redis {

struct AckBatch::SharedWait {
  // Returns true if `write` can share this wait. Writes that share a wait must have the same Ack
  // and the same epoch.
  //
  // Only the latest of the writes is awaited. If the wait fails, all of them get the error,
  // although an earlier write may be durable. So a pop that awaits its fate never shares a wait. A needless error would lose the popped element.
  bool Covers(const OutputBuffer::Write& write) const {
    return write.ack == last.ack && write.receipt.epoch == last.receipt.epoch &&
           !write.awaits_fate() && !last.awaits_fate();
  }
  void End(const absl::Status& status) const {
    for (const Done& done : waiters) done(status);
  }

  OutputBuffer::Write last;
  std::vector<Done> waiters;
};

struct AckBatch::Loop {
  explicit Loop(Post given) : post(std::move(given)) {}
  void Schedule(std::function<void()> task) {
    const MutexLock lock(mutex);
    if (post) post(std::move(task));
  }

  Mutex mutex;
  Post post ABSL_GUARDED_BY(mutex);  // Empty once the AckBatch is destroyed.
};

AckBatch::AckBatch(Service& service, Post post)
    : service_(service), loop_(std::make_shared<Loop>(std::move(post))) {}

AckBatch::~AckBatch() {
  const MutexLock lock(loop_->mutex);
  loop_->post = nullptr;
}

void AckBatch::Add(const OutputBuffer::Write& write, Done done) {
  if (waits_.empty()) loop_->Schedule([this] { EndTurn(); });
  auto found = std::ranges::find_if(waits_, [&](const auto& each) { return each->Covers(write); });
  if (found == waits_.end()) found = waits_.insert(found, std::make_shared<SharedWait>());
  SharedWait& wait = **found;
  if (write.receipt.index >= wait.last.receipt.index) wait.last = write;
  wait.waiters.push_back(std::move(done));
}

// Persists the log or starts a wait for the writes collected in this iteration of the event loop.
// Writes that the waiters' callbacks add are left for the next iteration.
void AckBatch::EndTurn() {
  for (const auto& wait : std::exchange(waits_, {})) {
    try {
      if (OnlyPersists(service_, wait->last.ack)) {
        wait->End(Hooks(*service_.node()).PersistLog());
      } else if (const absl::Status begun = Begin(wait); !begun.ok()) {
        wait->End(begun);
      }
    } catch (const std::bad_alloc&) {
      wait->End(absl::ResourceExhaustedError(""));  // An empty message needs no allocation.
    }
  }
}

// Starts waiting asynchronously until the last write of `wait` is durable enough. A thread of the
// node writes the log meanwhile, so a hanging disk cannot block this event loop.
absl::Status AckBatch::Begin(const std::shared_ptr<SharedWait>& wait) {
  const auto ended = [loop = loop_, wait](const absl::Status& status) {
    loop->Schedule([wait, status] { wait->End(status); });
  };
  return Hooks(*service_.node())
      .WaitInline(wait->last.receipt, wait->last.ack, service_.options()->write_timeout, ended);
}

}  // namespace vigil::redis
