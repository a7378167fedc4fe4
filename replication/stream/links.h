// Links: the interface through which the core's actions reach a member's streams. LinkTable
// implements it with threads, and the simulation implements it in virtual time.
//
// No method waits for a peer. A call for a link that has closed does nothing.
#ifndef VIGIL_REPLICATION_STREAM_LINKS_H_
#define VIGIL_REPLICATION_STREAM_LINKS_H_

#include <vector>

#include "replication/protocol/action.h"

namespace vigil::replication {

class Links {
 public:
  virtual ~Links() = default;

  // --- The stream to the master.
  virtual void Execute(Dial action) = 0;
  virtual void Execute(SendAck action) = 0;
  virtual void Execute(SendToMaster action) = 0;

  // --- The streams that replicas opened.
  // Answers the Hello and, if the answer is a Welcome, starts streaming to the replica.
  virtual void Execute(Feed action) = 0;
  // Sends the entries for the keys that a rewinding replica has requested.
  virtual void Execute(FeedKeys action) = 0;
  // Sends a read index to the replica.
  virtual void Execute(SendReadIndex action) = 0;
  // Sends the log and the FeedMarks to all replicas without the usual batching delay.
  virtual void SendLogNow() = 0;
  // Like SendLogNow(), but only for voting replicas.
  virtual void SendToVotersNow() = 0;
  // Sets which of a master's streams lead to non-voting replicas.
  virtual void SetNonVoters(const std::vector<LinkId>& links) = 0;
  // Sets which of a master's streams lead to replicas that are not in sync. The other replicas learn
  // with their next message that they are in sync.
  virtual void SetOutOfSync(const std::vector<LinkId>& links) = 0;
  // Sets the streams of the fastest replicas that complete a quorum. `quick` is empty if they are
  // unknown.
  virtual void SetQuick(const std::vector<LinkId>& quick) = 0;

  virtual void Close(LinkId link) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_LINKS_H_
