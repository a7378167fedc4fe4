// Member: the port through which a sentinel reaches the member in its own
// process, and through which a service hands it what other sentinels ask.
#ifndef VIGIL_REPLICATION_PROTOCOL_MEMBER_H_
#define VIGIL_REPLICATION_PROTOCOL_MEMBER_H_

#include <functional>

#include "replication/protocol/member_messages.h"

namespace vigil::replication {

// Thread-safe. No method blocks. Each answer comes once, on a thread that runs
// the member, after everything that it says is on disk. No answer may come if
// the member stops, is overloaded, or its disk fails: callers need a deadline
// of their own.
class MemberPort {
 public:
  virtual ~MemberPort() = default;

  virtual MemberView view() const = 0;
  virtual void Fence(const FenceRequest& request, std::function<void(FenceReply)> answer) = 0;
  virtual void Promote(const PromoteRequest& request, std::function<void(PromoteReply)> answer) = 0;
  virtual void ReplicaOf(const ReplicaOfRequest& request,
                         std::function<void(ReplicaOfReply)> answer) = 0;
  // Keeps its order with the requests above, and is never dropped.
  virtual void Drain(const DrainRequest& request) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_MEMBER_H_
