#include "replication/pending_requests.h"

#include <utility>

namespace vigil::replication {

Token PendingRequests::Add(PendingRequest request) {
  MutexLock lock(mu_);
  requests_.emplace(++last_token_, std::move(request));
  return last_token_;
}

PendingRequest PendingRequests::Take(Token token) {
  MutexLock lock(mu_);
  auto node = requests_.extract(token);
  return node.empty() ? PendingRequest{} : std::move(node.mapped());
}

// If the inbox is full, the core answers at the deadline, and the answer is
// dropped.
void PendingRequests::GiveUpRead(Token token) {
  if (Take(token).read) inbox_.Ask(ReadGivenUp{token});
}

void PendingRequests::Refuse(const PendingRequest& request) {
  const bool stopped = inbox_.closed();
  if (request.read)
    request.read({stopped ? ReadOutcome::kNoMaster : ReadOutcome::kBusy});
  if (request.change) {
    request.change(stopped ? absl::CancelledError("the node is being destroyed")
                           : absl::UnavailableError("too many questions wait"));
  }
}

void PendingRequests::CancelAll() {
  std::map<Token, PendingRequest> all;
  {
    MutexLock lock(mu_);
    all.swap(requests_);
  }
  for (const auto& [token, request] : all) Refuse(request);
}

}  // namespace vigil::replication
