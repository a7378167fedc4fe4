// Psync is the replica's side of Redis' replication protocol for one connection. It does no I/O.
//
//              REPLCONF ...            +CONTINUE
//   kGreeting ─────────────▶ kAsking ───────────────────────────────▶ kStreaming
//                  PSYNC        │ +FULLRESYNC                             ▲
//                               ▼             $size or $EOF:mark          │
//                           kAwaitingSnapshot ─────────────▶ kInSnapshot ─┘
//
// Thread-safety: thread-compatible.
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

// A point in the history of a Redis master: `offset` bytes into the replication stream `id`.
struct ReplicationPoint {
  std::string id = {};  // Redis' replication ID. Empty if no point is known.
  uint64_t offset = 0;

  bool operator==(const ReplicationPoint&) const = default;
};

class Psync {
 public:
  // The result of receiving some bytes from the master. The fields are in protocol order.
  struct Step {
    std::string request;   // Bytes that the caller must send to the master.
    std::string snapshot;  // The next chunk of the RDB file.
    // Set when the command stream begins. The stream continues from the snapshot if `is_full` is
    // true, and otherwise from the point that the replica requested.
    std::optional<ReplicationPoint> start;
    bool is_full = false;
    std::vector<Unit> units;
    // If not OK, the caller must close the connection. kUnavailable means that the master refused
    // to replicate. kDataLoss means that the master violated the protocol.
    absl::Status status;
  };

  // Requests the stream that follows `from`. The master reports `own_host` and `own_port` to its
  // Sentinels as this replica's address. If `own_host` is empty, the master uses the connection's
  // source address.
  Psync(ReplicationPoint from, const std::string& own_host, int own_port);

  std::string FirstRequest() const { return requests_.front(); }
  Step Receive(std::string_view bytes);

  // Returns true once the command stream has begun. From then on, the master expects an
  // Acknowledgement() every second.
  bool is_streaming() const { return state_ == State::kStreaming; }
  static std::string Acknowledgement(uint64_t offset);

 private:
  enum class State { kGreeting, kAsking, kAwaitingSnapshot, kInSnapshot, kStreaming };

  // These three functions return false if they need more bytes.
  bool ReadLine(Step& step);
  bool ReadSnapshot(Step& step);
  bool ReadUnit(Step& step);
  // These two functions return false if the line is malformed.
  bool OnAnswer(std::string_view line, Step& step);
  bool OnSnapshotHeader(std::string_view line);

  State state_ = State::kGreeting;
  // The handshake requests. They are sent one at a time, because Redis refuses PSYNC while it has
  // replies pending.
  std::vector<std::string> requests_;
  size_t answered_ = 0;
  ReplicationPoint start_;
  std::string input_;
  std::string end_mark_;  // The marker that ends the snapshot. Empty if the size was announced.
  uint64_t snapshot_bytes_left_ = 0;
  CommandStream stream_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_PSYNC_H_
