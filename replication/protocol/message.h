// What travels on the stream between a replica and its master. Plain values.
//
//   replica                              master
//     Hello ───────────────────────────▶   decides (handshake.h)
//     ◀─────────────────────────── Welcome | Refused
//     ◀──────────── Entries* EntriesEnd    full sync only; the log comes in between
//     RewindKeys ──────────────────────▶   rewind only: piece by piece, the next one
//     ◀──────────── Entries* EntriesEnd    when the last one is answered
//     ◀──────────────────────── Records*   empty ones are the heartbeat
//     ReplicaAck* ─────────────────────▶   and the other heartbeat
//     DigestReport ────────────────────▶   when a record has asked for it
#ifndef VIGIL_REPLICATION_PROTOCOL_MESSAGE_H_
#define VIGIL_REPLICATION_PROTOCOL_MESSAGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "absl/time/time.h"
#include "engine/base/shared_bytes.h"
#include "engine/snapshot/snapshot_cursor.h"
#include "replication/protocol/configuration_log.h"
#include "replication/protocol/options.h"
#include "replication/protocol/position.h"
#include "replication/protocol/version.h"

namespace vigil::replication {

// How far a full sync had come when its stream broke.
struct StagedSync {
  Epoch epoch;                     // of the master: only it can resume its snapshot
  uint64_t last = 0;               // the end of the staged log
  engine::SnapshotResume at;       // in the snapshot
  bool snapshot_complete = false;  // only log records are missing
};

struct Hello {
  uint32_t protocol = kProtocol;
  std::string group;
  std::string name;
  std::string address;  // where the other members reach it
  NodeId id;
  Lineage lineage;
  Epoch epoch;  // of the master that the replica wants to follow
  Position position;
  History history;
  uint64_t nonce = 0;  // random, one per start of the replica's process
  bool formed = false;
  bool no_rewind = false;            // asks for a full sync instead of a rewind
  bool chained = false;              // it asks another replica instead of the master
  std::optional<StagedSync> staged;  // a full sync that it can resume
  OpenedWith opened = {};
  bool damaged = false;     // it asks for a full sync, whatever its log has
  bool unverified = false;  // see MemberState
  int64_t rollback_ms = 0;  // what is left until its Options::rollback_until
};

struct ReplicaAck {
  Epoch epoch;
  uint64_t held = 0;
  uint64_t durable = 0;
  bool formed = false;  // false: a sign of life, not an acknowledgement
  // The latest ReadIndex round that it has received on this stream, while its
  // promise was `epoch`.
  uint64_t round = 0;
  // Its reads up to this number wait to be told which index they must see.
  uint64_t read = 0;
  uint64_t seen = 0;  // Records messages that it has read on this stream

  friend bool operator==(const ReplicaAck&, const ReplicaAck&) = default;
};

// A node's answer to a DigestRequest. A replica passes on those of its chained replicas.
struct DigestReport {
  Epoch epoch;  // of the request's record
  uint64_t round = 0;
  NodeId id;
  std::string digest;       // encoded
  bool unverified = false;  // see MemberState
};

struct Welcome {
  Epoch epoch;
  Lineage lineage;
  History history;
  ConfigurationLog configurations;
  bool full = false;
  bool resumed = false;                   // full sync: continues Hello::staged
  bool rewind = false;                    // the group lacks the records above `from`
  uint64_t from = 0;                      // index before the first record that will come
  uint64_t target = 0;                    // the master's last index when it had read the Hello
  uint64_t nonce = 0;                     // the Hello's
  uint64_t keys = 0;                      // full sync: approximate number of entries; 0: unknown
  engine::SnapshotCursor snapshot_begin;  // full sync: the first cursor
  uint64_t hash_seed = 0;                 // full sync: of the hash that orders the entries
  bool takes_digests = false;             // only a replica of version 0.4 reads it
};

struct Refused {
  Epoch promise;  // the refusing member's
  std::string why;
  bool old_copy = false;  // see MemberState::old_copy
};

struct Entries {
  std::string records;
  // Full sync only: how far the snapshot is, and an index that the log had
  // reached when these entries and all later ones were read.
  engine::SnapshotCursor at;
  uint64_t floor = 0;
};

// The master's last index when the snapshot, or the look-up of a piece of keys,
// ended.
struct EntriesEnd {
  uint64_t last = 0;
};

// Keys whose present entries the replica needs, each as an encoded kDelete.
struct RewindKeys {
  std::string records;
  bool more = false;  // another piece follows when this one is answered
};

struct Records {
  Epoch epoch;
  uint64_t first = 0;
  uint64_t last = 0;
  SharedBytes records;
  uint64_t commit = 0;
  uint64_t end = 0;    // the master's last index
  uint64_t sync = 0;   // a writer waits until the replica has synced this index
  uint64_t round = 0;  // to be echoed (read_index.h)
  // The replica's reads up to the number `read` must see the log up to
  // `read_index`.
  uint64_t read = 0;
  uint64_t read_index = 0;
  int64_t sent_ns = 0;  // by the sender's monotonic clock; 0: not known
  uint64_t held = 0;    // the master holds its log up to here; 0: not told
  // For the layer above, which gets it after the records. It may be lost.
  std::string attachment = {};
  // Nobody waits for the acknowledgement, so that of a later message will do. This message
  // does not count for ReplicaAck::seen.
  bool ack_later = false;
};

// A replica whose last records were this late expects more behind them. If there are none, the
// sender says so with a heartbeat.
inline constexpr absl::Duration kLateRecords = absl::Milliseconds(50);

// From the transport: a part of a large message has arrived.
struct Arriving {};

using Message = std::variant<Hello, ReplicaAck, RewindKeys, Welcome, Refused, Entries, EntriesEnd,
                             Records, Arriving, DigestReport>;

// The size of the log records, entries or keys in `message`.
inline size_t RecordBytes(const Message& message) {
  return std::visit(
      [](const auto& held) -> size_t {
        if constexpr (requires { held.records; }) return held.records.size();
        return 0;
      },
      message);
}

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_MESSAGE_H_
