#include "replication/pending_requests.h"

namespace vigil::replication {

void PendingRequests::GiveUpRead(Token token) {
  if (Take(token).read) inbox_.Ask(ReadGivenUp{token});
}

PendingRequest PendingRequests::Take(Token token) {
  MutexLock lock(mu_);
  auto node = requests_.extract(token);
  return node.empty() ? PendingRequest{} : std::move(node.mapped());
}

void PendingRequests::CancelAll() {
  std::map<Token, PendingRequest> all;
  {
    MutexLock lock(mu_);
    all.swap(requests_);
  }
  for (const auto& [token, request] : all) Refuse(request);
}

Token PendingRequests::Add(PendingRequest request) {
  MutexLock lock(mu_);
  requests_.emplace(++last_token_, std::move(request));
  return last_token_;
}

void PendingRequests::Refuse(const PendingRequest& request) {
  const bool stopped = inbox_.closed();
  if (request.read) request.read({stopped ? ReadOutcome::kNoMaster : ReadOutcome::kBusy});
  const absl::Status why = stopped ? absl::CancelledError("the node is being destroyed")
                                   : absl::UnavailableError("too many requests are queued");
  if (request.change) request.change(why);
  if (request.check) request.check(why);
}

}  // namespace vigil::replication
