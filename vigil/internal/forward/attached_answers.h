// AttachedAnswers: stores the answers to forwarded writes that a master has attached to its
// replication stream. Such an answer is lost if the stream ends, so the master keeps the answer for
// as long as the replica may ask for it again.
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
#include "replication/protocol/options.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil {

class AttachedAnswers {
 public:
  // Stores `answer`. `replica` identifies the receiver, as in ForwardBatch::replica.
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

  // Returns the stored answer to `batch`. Returns an answer without replies if that answer was not
  // sent on the replication stream.
  ForwardAnswer Repeat(uint64_t replica, uint64_t batch) const {
    const auto kept = replicas_.find(replica);
    if (kept == replicas_.end() || !kept->second.answers.contains(batch)) return {.batch = batch};
    return kept->second.answers.at(batch);
  }

 private:
  // The maximum number of replica IDs for which answers are kept, twice the size of the largest
  // group. A limit is needed because a replica gets a new ID at each start.
  static constexpr size_t kReplicasMax = 2 * replication::kNodesMax;

  struct Replica {
    MonoTime heard;
    std::map<uint64_t, ForwardAnswer> answers;  // Keyed by batch number.
  };
  std::map<uint64_t, Replica> replicas_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_ATTACHED_ANSWERS_H_
