#include "vigil/redis/session/ack_batch.h"

#include <algorithm>
#include <new>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "vigil/internal/hooks.h"

namespace vigil::redis {

struct AckBatch::SharedWait {
  // A failure leaves the outcome of earlier writes unknown, as in a pipeline. kWaitOn
  // needs the verdict on its own write, so it shares with nobody.
  bool Covers(const OutputBuffer::Write& write) const {
    using enum OutputBuffer::IfMissed;
    return write.ack == last.ack && write.receipt.epoch == last.receipt.epoch &&
           write.if_missed != kWaitOn && last.if_missed != kWaitOn;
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
  Post post ABSL_GUARDED_BY(mutex);  // empty: the batch has ended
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

// What an answered session adds belongs to the next turn.
void AckBatch::EndTurn() {
  for (const auto& wait : std::exchange(waits_, {})) {
    try {
      if (OnlyPersists(service_, wait->last.ack)) {
        wait->End(service_.node()->PersistLog());
      } else if (const absl::Status begun = Begin(wait); !begun.ok()) {
        wait->End(begun);
      }
    } catch (const std::bad_alloc&) {
      wait->End(absl::ResourceExhaustedError(""));  // allocates nothing
    }
  }
}

// The node's own thread persists the log for these, so that a disk which hangs or is full
// holds up neither a quorum of replicas, nor write_timeout, nor other clients.
absl::Status AckBatch::Begin(const std::shared_ptr<SharedWait>& wait) {
  const auto ended = [loop = loop_, wait](const absl::Status& status) {
    loop->Schedule([wait, status] { wait->End(status); });
  };
  return Hooks(*service_.node())
      .WaitInline(wait->last.receipt, wait->last.ack, service_.options()->write_timeout, ended);
}

}  // namespace vigil::redis
