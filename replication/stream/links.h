// Links: the port through which the core's actions reach a member's streams.
// LinkTable implements it with threads, the simulation in virtual time.
//
// No method waits for a peer. A call for a link that has closed does nothing.
#ifndef VIGIL_REPLICATION_STREAM_LINKS_H_
#define VIGIL_REPLICATION_STREAM_LINKS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "replication/protocol/action.h"
#include "replication/protocol/message.h"

namespace vigil::replication {

class Links {
 public:
  virtual ~Links() = default;

  // --- The stream to the master.
  virtual void Dial(LinkId link, const std::string& address, Hello hello) = 0;
  virtual void SendAck(LinkId link, const ReplicaAck& ack) = 0;
  virtual void SendKeys(LinkId link, RewindKeys keys) = 0;

  // --- The streams that replicas opened.
  // Answers the Hello and, after a Welcome, feeds the stream.
  virtual void Feed(replication::Feed feed) = 0;
  // Keys that a rewinding replica asks for.
  virtual void FeedKeys(LinkId link, RewindKeys keys) = 0;
  // An answer for the replica's reads.
  virtual void TellRead(LinkId link, uint64_t read, uint64_t index) = 0;
  // A caller waits for the replicas to get the log, or the FeedMarks.
  virtual void SendLogNow() = 0;
  // The streams of the replicas that complete a quorum first. Empty: unknown.
  virtual void SetQuick(const std::vector<LinkId>& quick) = 0;

  virtual void Close(LinkId link) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_LINKS_H_
