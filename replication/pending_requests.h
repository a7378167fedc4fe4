// PendingRequests: the callers who wait for an answer from the replicator, by the token
// that the core answers to.
//
// Each caller is answered at most once, by the thread that takes the token out.
//
// Thread-safe. No callback is called under the lock.
#ifndef VIGIL_REPLICATION_PENDING_REQUESTS_H_
#define VIGIL_REPLICATION_PENDING_REQUESTS_H_

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/mutex.h"
#include "replication/protocol/action.h"
#include "replication/protocol/member_messages.h"

namespace vigil::replication {

// The answer to a reader's question.
struct ReadAnswer {
  ReadOutcome outcome = ReadOutcome::kNoMaster;
  Epoch epoch;  // AskRead, if confirmed: the epoch that confirmed it
};

// One caller: a single callback is set.
struct PendingRequest {
  std::function<void(FenceReply)> fence;
  std::function<void(PromoteReply)> promote;
  std::function<void(ReplicaOfReply)> replica_of;
  std::function<void(const ReadAnswer&)> read;
  std::function<void(const absl::Status&)> change;
};

class PendingRequests {
 public:
  Token Add(PendingRequest asker) {
    MutexLock lock(mu_);
    askers_.emplace(++tokens_, std::move(asker));
    return tokens_;
  }

  // Returns an empty PendingRequest if the token was taken before.
  PendingRequest Take(Token token) {
    MutexLock lock(mu_);
    auto node = askers_.extract(token);
    return node.empty() ? PendingRequest{} : std::move(node.mapped());
  }

  std::vector<PendingRequest> TakeAll() {
    std::vector<PendingRequest> all;
    MutexLock lock(mu_);
    for (auto& [token, asker] : askers_) all.push_back(std::move(asker));
    askers_.clear();
    return all;
  }

 private:
  Mutex mu_;
  std::map<Token, PendingRequest> askers_ ABSL_GUARDED_BY(mu_);
  Token tokens_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PENDING_REQUESTS_H_
