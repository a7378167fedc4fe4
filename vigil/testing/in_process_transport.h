// InProcessNetwork: connects members of one process with streams, and injects faults on demand. It
// uses real threads, but no ports.
//
//   network.Listen("a:1", replicator_a);
//   replicator_b dials "a:1" over network.From("b:1")
//
// Each end of a stream has a thread that delivers arriving messages, and room for a few of them. A
// sender waits for room, as it would for the flow-control window of a slow peer.
//
// Thread-safety: thread-safe. Lifetime: it must outlive its ports and links. An acceptor must live
// until Unlisten(), which waits for running calls, has returned.
#ifndef VIGIL_TESTING_IN_PROCESS_TRANSPORT_H_
#define VIGIL_TESTING_IN_PROCESS_TRANSPORT_H_

#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "replication/protocol/transport.h"

namespace vigil::replication {

class Stream;

class InProcessNetwork {
 public:
  void Listen(const std::string& address, LinkAcceptor& acceptor);
  // Cuts all links to the acceptor. Returns when the acceptor is not running and will not be called
  // again.
  void Unlisten(const std::string& address);

  // Returns the transport for the node at `address`.
  std::unique_ptr<Transport> From(const std::string& address);

  // Cuts all links between `a` and `b`. Both ends are notified.
  void Cut(const std::string& a, const std::string& b);
  // While `refused` is true, dials between `a` and `b` fail. Existing links keep working.
  void Refuse(const std::string& a, const std::string& b, bool refused);
  // While `frozen` is true, nothing arrives at this node, and no peer is notified. Senders block
  // once their stream is full.
  void Freeze(const std::string& address, bool frozen);
  // From now on, delays each message between `a` and `b` by `delay`.
  void Delay(const std::string& a, const std::string& b, absl::Duration delay);
  // Returns the number of messages sent on the current links, in both directions.
  int messages();

 private:
  class Port;
  using Ends = std::pair<std::string, std::string>;  // Two addresses, in sorted order.

  std::unique_ptr<Link> Dial(const std::string& from, const std::string& to, LinkId link,
                             LinkHandler& handler);

  Mutex mu_;
  std::map<std::string, LinkAcceptor*> acceptors_ ABSL_GUARDED_BY(mu_);
  std::map<Ends, bool> refused_ ABSL_GUARDED_BY(mu_);
  std::map<Ends, absl::Duration> delays_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, bool> frozen_ ABSL_GUARDED_BY(mu_);
  std::list<std::shared_ptr<Stream>> streams_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::replication

#endif  // VIGIL_TESTING_IN_PROCESS_TRANSPORT_H_
