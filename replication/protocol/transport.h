// Transport: the interface through which members exchange streams of messages.
//
// A link is one stream, ordered and reliable while it lives. Each end sends one message at a time
// and receives on one thread. There is back-pressure in both directions: Send waits for the peer,
// and OnMessage may make the peer wait.
#ifndef VIGIL_REPLICATION_PROTOCOL_TRANSPORT_H_
#define VIGIL_REPLICATION_PROTOCOL_TRANSPORT_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "replication/protocol/action.h"
#include "replication/protocol/message.h"

namespace vigil::replication {

// One end of a stream. Thread-safe.
// Lifetime: the destructor closes the link, and waits until no handler call is running.
class Link {
 public:
  virtual ~Link() = default;

  // Blocks until the message is queued for sending. Returns false if the link is closed.
  virtual bool Send(Message message) = 0;

  // Like Send. If the transport splits the message, it sends a new result of `marks` with each part.
  virtual bool SendMarked(Message message, absl::FunctionRef<Arriving()> /*marks*/) {
    return Send(std::move(message));
  }

  // True if the next Send will not block, provided that the message is at most 1 MiB and no other
  // thread sends first.
  virtual bool HasRoom() = 0;

  // Makes Send return false, now and later. Does not block. Idempotent.
  virtual void Close() = 0;
};

// Receives the messages of a link, on a thread of the transport.
class LinkHandler {
 public:
  virtual ~LinkHandler() = default;
  virtual void OnMessage(LinkId link, Message message) = 0;  // may block
  // Called exactly once per link, after all other calls for that link.
  virtual void OnClosed(LinkId link, std::string why) = 0;
};

// Accepts the streams that replicas open.
class LinkAcceptor : public LinkHandler {
 public:
  // Registers a new link and returns its ID. OnMessage and OnClosed may be called for the link
  // afterwards.
  virtual LinkId OnAccepted(std::shared_ptr<Link> link) = 0;
};

class Transport {
 public:
  virtual ~Transport() = default;
  // Opens a link to `address`. Always returns a link. If the peer is unreachable, `handler` later
  // receives OnClosed. `handler` must outlive the link.
  virtual std::unique_ptr<Link> Dial(const std::string& address, LinkId link,
                                     LinkHandler& handler) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_TRANSPORT_H_
