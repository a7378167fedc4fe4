// PendingRequests: the callers who wait for an answer from the core. A request
// enters the inbox as an event with a token; the answer names the token.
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
  Epoch epoch;  // AskRead, if confirmed: the epoch that confirmed it
};

// One caller: a single callback is set.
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

  // Queues the event `Asked{token, args...}`, and returns the token. If the
  // inbox refuses it, a reader or an operator is answered at once. A sentinel
  // gets no answer, as from a member whose disk hangs.
  template <typename Asked, typename... Args>
  Token Submit(PendingRequest request, const Args&... args) {
    const Token token = Add(std::move(request));
    if (!inbox_.Ask(Asked{token, args...})) Refuse(Take(token));
    return token;
  }
  // If the inbox is full, the core answers at the deadline, and the answer is
  // dropped.
  void GiveUpRead(Token token);

  // Returns an empty PendingRequest if the token was taken before.
  PendingRequest Take(Token token);

  // Tells the readers and operators that no answer will come.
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
