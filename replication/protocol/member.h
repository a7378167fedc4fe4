// MemberPort: the interface through which a sentinel controls the member in its own process.
// Requests from remote sentinels reach the member through the same interface.
#ifndef VIGIL_REPLICATION_PROTOCOL_MEMBER_H_
#define VIGIL_REPLICATION_PROTOCOL_MEMBER_H_

#include <functional>

#include "replication/protocol/member_messages.h"

namespace vigil::replication {

// Thread-safe. No method blocks. Each `answer` is called at most once, on a thread that runs the
// member, after the state that it reports is on disk. It may never be called if the member stops,
// is overloaded, or has a disk failure, so callers need their own deadline.
class MemberPort {
 public:
  virtual ~MemberPort() = default;

  virtual MemberView view() const = 0;
  virtual void Fence(const FenceRequest& request, std::function<void(FenceReply)> answer) = 0;
  virtual void Promote(const PromoteRequest& request, std::function<void(PromoteReply)> answer) = 0;
  virtual void ReplicaOf(const ReplicaOfRequest& request,
                         std::function<void(ReplicaOfReply)> answer) = 0;
  // A Drain request is processed in order with the other requests, and is never dropped.
  virtual void Drain(const DrainRequest& request) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_MEMBER_H_
