// Streams: the replication streams between processes.
//
// Like TCP, a stream is ordered and reliable while it lives. Messages in flight wait while the
// network is cut. A stream ends when an end dies or closes it.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_STREAMS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_STREAMS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "engine/base/random.h"
#include "replication/protocol/action.h"
#include "replication/protocol/message.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/scheduler.h"

namespace vigil::simulation {

using replication::LinkId;
using replication::Message;

// A process, as its streams see it.
class StreamEnd {
 public:
  virtual ~StreamEnd() = default;
  virtual int machine() const = 0;
  virtual bool reads() const = 0;  // false: it is paused, or has no room
  virtual LinkId OnAccepted() = 0;
  virtual void OnMessage(LinkId link, Message message) = 0;
  virtual void OnClosed(LinkId link, const std::string& why) = 0;
  virtual void OnRoom(LinkId link) = 0;
};

class Streams {
 public:
  Streams(Scheduler& scheduler, Network& network, Random& random)
      : scheduler_(scheduler), network_(network), random_(random) {}

  // `end` accepts streams from now on.
  void Listen(StreamEnd& end) { listening_[end.machine()] = &end; }
  // The process of `end` has died.
  void Died(StreamEnd& end);

  void Dial(StreamEnd& from, LinkId link, int to, replication::Hello hello);
  void Send(StreamEnd& from, LinkId link, Message message);
  // True if few enough messages are in flight to send another one.
  bool HasRoom(StreamEnd& from, LinkId link) const;
  void Close(StreamEnd& from, LinkId link, const std::string& why);
  // Breaks a random stream. False: there is none.
  bool BreakOne();
  void Break(StreamEnd& end, LinkId link);
  // From now on each message of a stream takes this much longer.
  void SetGap(absl::Duration gap) { gap_ = gap; }
  // The same for the entries of a full sync only.
  void SetSyncGap(absl::Duration gap) { sync_gap_ = gap; }
  absl::Duration sync_gap() const { return sync_gap_; }

 private:
  struct Side {
    StreamEnd* end = nullptr;  // nullptr: gone
    int machine = 0;
    LinkId link = 0;
    bool pumping = false;
    bool peer_gone = false;
    std::string why;
    std::deque<Message> arriving;
  };
  struct Stream {
    uint64_t id = 0;
    Side sides[2];  // the dialling one first
  };

  std::pair<Stream*, int> Find(StreamEnd& end, LinkId link) const;
  void Break(Stream& stream);
  void Leave(Stream& stream, int side, const std::string& why);
  void Pump(Stream& stream, int to, absl::Duration after);
  void Arrive(uint64_t id, int to);

  Scheduler& scheduler_;
  Network& network_;
  Random& random_;
  std::map<int, StreamEnd*> listening_;
  std::map<uint64_t, Stream> streams_;
  // Never iterated: the order of pointers differs from run to run.
  std::map<std::pair<StreamEnd*, LinkId>, std::pair<uint64_t, int>> index_;
  uint64_t opened_ = 0;
  absl::Duration gap_;
  absl::Duration sync_gap_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_STREAMS_H_
