// AttachedAnswers: the answers that a master has sent with its log. Such an answer is lost if the
// replica's stream ends, so the master keeps it until the replica can no longer ask for it.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_FORWARD_ATTACHED_ANSWERS_H_
#define VIGIL_INTERNAL_FORWARD_ATTACHED_ANSWERS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "engine/concurrency/clock.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil {

class AttachedAnswers {
 public:
  // `replica` is ForwardBatch::replica.
  void Keep(uint64_t replica, ForwardAnswer answer, MonoTime now) {
    Replica& kept = replicas_[replica];
    kept.heard = now;
    const uint64_t batch = answer.batch;
    kept.answers[batch] = std::move(answer);
    if (kept.answers.size() > kWindowBatches) kept.answers.erase(kept.answers.begin());
    if (replicas_.size() > kReplicasMax)
      replicas_.erase(std::ranges::min_element(replicas_, {},
                                               [](const auto& each) { return each.second.heard; }));
  }

  // Returns an answer without replies if the answer to `batch` did not go with the log.
  ForwardAnswer Repeat(uint64_t replica, uint64_t batch) const {
    const auto kept = replicas_.find(replica);
    if (kept == replicas_.end() || !kept->second.answers.contains(batch)) return {.batch = batch};
    return kept->second.answers.at(batch);
  }

 private:
  // Each start of a replica leaves answers behind. This is several times the largest group.
  static constexpr size_t kReplicasMax = 128;

  struct Replica {
    MonoTime heard;
    std::map<uint64_t, ForwardAnswer> answers;  // by batch
  };
  std::map<uint64_t, Replica> replicas_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_ATTACHED_ANSWERS_H_
