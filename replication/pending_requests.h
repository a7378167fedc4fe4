// PendingRequests: the callers who wait for an answer from the core. A request enters the inbox as
// an event with a token; the answer names the token.
// replicator.h documents each request.
//
// Each caller is answered at most once, by the thread that takes the token out.
//
// Thread-safe. No callback is called under the lock.
#ifndef VIGIL_REPLICATION_PENDING_REQUESTS_H_
#define VIGIL_REPLICATION_PENDING_REQUESTS_H_

#include <functional>
#include <map>
#include <utility>

#include "absl/status/status.h"
#include "engine/concurrency/mutex.h"
#include "replication/inbox.h"
#include "replication/protocol/action.h"
#include "replication/protocol/member_messages.h"

namespace vigil::replication {

// The answer to a reader's request.
struct ReadAnswer {
  ReadOutcome outcome = ReadOutcome::kNoMaster;
  // For a successful linearizable read: the epoch of the master that gave the read index.
  Epoch epoch;
};

// A waiting caller. Exactly one of the callbacks is set.
struct PendingRequest {
  std::function<void(FenceReply)> fence;
  std::function<void(PromoteReply)> promote;
  std::function<void(ReplicaOfReply)> replica_of;
  std::function<void(const ReadAnswer&)> read;
  std::function<void(const absl::Status&)> change;
  std::function<void(const absl::StatusOr<CheckReport>&)> check;
};

class PendingRequests {
 public:
  // `inbox` must outlive this object.
  explicit PendingRequests(Inbox& inbox) : inbox_(inbox) {}

  // Queues the event `Asked{token, args...}`, and returns the token. If the inbox rejects the
  // event, a `read`, `change` or `check` callback gets an error immediately. The other callbacks
  // are never called, so the sentinel that asked times out.
  template <typename Asked, typename... Args>
  Token Submit(PendingRequest request, const Args&... args) {
    const Token token = Add(std::move(request));
    if (!inbox_.Ask(Asked{token, args...})) Refuse(Take(token));
    return token;
  }
  // Cancels a read. If the inbox is full, the core keeps the read until its deadline, and the
  // answer is discarded.
  void GiveUpRead(Token token);

  // Removes and returns the request for `token`. The result is empty if the request was already
  // taken.
  PendingRequest Take(Token token);

  // Fails all pending `read`, `change` and `check` requests, and drops the others.
  // REQUIRES: the inbox is closed.
  void CancelAll();

 private:
  Token Add(PendingRequest request);

  void Refuse(const PendingRequest& request);

  Inbox& inbox_;
  Mutex mu_;
  std::map<Token, PendingRequest> requests_ ABSL_GUARDED_BY(mu_);
  Token last_token_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PENDING_REQUESTS_H_
