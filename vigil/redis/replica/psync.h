// Psync: a replica's side of Redis' replication protocol, for one connection.
//
//              REPLCONF ...            +CONTINUE
//   kGreeting ─────────────▶ kAsking ───────────────────────────────▶ kStreaming
//                  PSYNC        │ +FULLRESYNC                             ▲
//                               ▼             $size or $EOF:mark          │
//                           kAwaitingSnapshot ─────────────▶ kInSnapshot ─┘
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_REDIS_REPLICA_PSYNC_H_
#define VIGIL_REDIS_REPLICA_PSYNC_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "vigil/redis/replica/command_stream.h"

namespace vigil::redis {

// A place in the history of a Redis master: `offset` bytes of the stream `id`.
struct ReplicationPoint {
  std::string id = {};  // empty: none
  uint64_t offset = 0;

  bool operator==(const ReplicationPoint&) const = default;
};

class Psync {
 public:
  // What some bytes from the master have brought, in this order.
  struct Step {
    std::string request;   // to be sent
    std::string snapshot;  // the next piece of an RDB file
    // The stream begins here: after the snapshot if `is_full`, else where it was asked to.
    std::optional<ReplicationPoint> start;
    bool is_full = false;
    std::vector<Unit> units;
    // Not OK: drop the connection. kUnavailable: the master has refused. kDataLoss: it has
    // broken the protocol.
    absl::Status status;
  };

  // Asks for what follows `from`. The master tells its Sentinels that this replica is at
  // `own_host` (empty: where the connection comes from) and `own_port`.
  Psync(ReplicationPoint from, const std::string& own_host, int own_port);

  std::string FirstRequest() const { return requests_.front(); }
  Step Receive(std::string_view bytes);

  // From then on the master expects an Acknowledgement every second.
  bool is_streaming() const { return state_ == State::kStreaming; }
  static std::string Acknowledgement(uint64_t offset);

 private:
  enum class State { kGreeting, kAsking, kAwaitingSnapshot, kInSnapshot, kStreaming };

  // These return false if they need more bytes.
  bool ReadLine(Step& step);
  bool ReadSnapshot(Step& step);
  bool ReadUnit(Step& step);
  // These return false if the line is malformed.
  bool OnAnswer(std::string_view line, Step& step);
  bool OnSnapshotHeader(std::string_view line);

  State state_ = State::kGreeting;
  // One at a time, because Redis refuses PSYNC while it has replies to send.
  std::vector<std::string> requests_;
  size_t answered_ = 0;
  ReplicationPoint start_;
  std::string input_;
  std::string end_mark_;  // empty: the size of the snapshot is known
  uint64_t snapshot_bytes_left_ = 0;
  CommandStream stream_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_PSYNC_H_
