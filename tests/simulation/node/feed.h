// Feed: replaces replication/stream/feeder.h for one replica, one message at a time.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_FEED_H_
#define VIGIL_TESTS_SIMULATION_NODE_FEED_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "engine/engine.h"
#include "replication/protocol/action.h"
#include "replication/protocol/options.h"
#include "tests/simulation/world/node_clock.h"

namespace vigil::simulation {

// What all feeds of a master tell their replicas.
struct FeedMarks {
  uint64_t commit = 0;
  uint64_t sync = 0;
  uint64_t round = 0;
};

class Feed {
 public:
  using Answer = std::variant<replication::Welcome, replication::Refused>;

  Feed(const replication::Options& options, replication::Feed feed,
       engine::Engine& engine, const NodeClock& clock, const FeedMarks& marks)
      : options_(options),
        answer_(std::move(feed.answer)),
        staged_(feed.staged),
        engine_(engine),
        clock_(clock),
        marks_(marks) {}

  // The next message, if one is due now.
  std::optional<replication::Message> Take();
  // The keys of a rewind. False: they were not expected, the stream must end.
  bool Put(replication::RewindKeys keys);
  void TellRead(uint64_t read, uint64_t index) {
    read_ = read;
    read_index_ = index;
  }
  // True: it will never send another message.
  bool ended() const { return ended_; }

  // For its owner: a call of Take() is planned, now or for the next heartbeat.
  bool woken = false;
  bool heartbeat_planned = false;

 private:
  void NewSnapshotIterator(replication::Welcome& welcome);
  std::optional<replication::Message> TakeOfState();
  std::optional<replication::Message> TakeOfKeys();
  std::optional<replication::Message> TakeOfLog();
  replication::Records NextRecords() const;
  bool IsAwaited(const replication::Records& next) const;

  const replication::Options& options_;
  Answer answer_;
  const replication::StagedSync staged_;
  engine::Engine& engine_;
  const NodeClock& clock_;
  const FeedMarks& marks_;

  bool answered_ = false;
  bool ended_ = false;
  std::unique_ptr<engine::SnapshotIterator> walk_;
  bool log_next_ = false;
  bool in_keys_ = false;
  std::optional<replication::RewindKeys> keys_;
  std::string found_;  // entries of keys_
  bool looked_up_ = false;
  uint64_t next_ = 0;
  uint64_t read_ = 0;
  uint64_t read_index_ = 0;
  replication::Records told_;  // the last one sent, without its log records
  MonoTime heartbeat_at_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_FEED_H_
