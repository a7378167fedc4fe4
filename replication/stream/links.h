// Links: the port through which the core's actions reach a member's streams.
// LinkTable implements it with threads, the simulation in virtual time.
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
  // Answers the Hello and, after a Welcome, feeds the stream.
  virtual void Execute(Feed action) = 0;
  // Keys that a rewinding replica asks for.
  virtual void Execute(FeedKeys action) = 0;
  // An answer for the replica's reads.
  virtual void Execute(TellRead action) = 0;
  // A caller waits for the replicas to get the log, or the FeedMarks.
  virtual void SendLogNow() = 0;
  // The same, but the caller waits only for the replicas that vote.
  virtual void SendToVotersNow() = 0;
  // The streams of a master's replicas that have no vote.
  virtual void SetNonVoters(const std::vector<LinkId>& links) = 0;
  // The streams of the replicas that complete a quorum first. Empty: unknown.
  virtual void SetQuick(const std::vector<LinkId>& quick) = 0;

  virtual void Close(LinkId link) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_LINKS_H_
