// The messages on the stream between a replica and its master. All are plain values.
//
//   replica                              master
//     Hello ───────────────────────────▶   decides (handshake.h)
//     ◀─────────────────────────── Welcome | Refused
//     ◀──────────── Entries* EntriesEnd    full sync only; interleaved with Records
//     RewindKeys ──────────────────────▶   rewind only: one batch of keys at a time,
//     ◀──────────── Entries* EntriesEnd    each answered before the next is sent
//     ◀──────────────────────── Records*   the log; an empty message is a heartbeat
//     ReplicaAck* ─────────────────────▶   also serves as the replica's heartbeat
//     DigestReport ────────────────────▶   when a log record has requested a digest
//     Reauthenticating ────────────────▶   when credentials have changed; ends the stream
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

// The progress of a full sync whose stream broke.
struct StagedSync {
  Epoch epoch;                // The master's epoch. Only the same master can resume the snapshot.
  uint64_t last = 0;          // the end of the staged log
  engine::SnapshotResume at;  // Where to resume the snapshot.
  bool snapshot_complete = false;  // True if only log records are missing.
};

struct Hello {
  uint32_t protocol = kProtocol;
  std::string group;
  std::string name;
  std::string address;  // The address at which other members reach the replica.
  NodeId id;
  Lineage lineage;
  Epoch epoch;  // The epoch of the master that the replica wants to follow.
  Position position;
  History history;
  uint64_t nonce = 0;  // random, one per start of the replica's process
  bool formed = false;
  bool no_rewind = false;            // asks for a full sync instead of a rewind
  bool chained = false;              // True if sent to another replica instead of the master.
  std::optional<StagedSync> staged;  // An interrupted full sync that the replica can resume.
  OpenedWith opened = {};
  bool damaged = false;  // The replica's data are corrupt, so it always needs a full sync.
  // The replica has resynced data that no consistency check has covered yet.
  bool unverified = false;
  int64_t rollback_ms = 0;    // The time remaining until the replica's Options::rollback_until.
  bool keeps_intents = true;  // False in version 0.8. See engine/record/cache_intents.h.
};

struct ReplicaAck {
  Epoch epoch;
  uint64_t held = 0;
  uint64_t durable = 0;
  bool formed = false;  // If false, the message is only a heartbeat and acknowledges nothing.
  // The latest ReadIndex round that the replica has received on this stream. Echoing it shows that
  // the replica had accepted no epoch above `epoch` by then.
  uint64_t round = 0;
  // Requests a read index for the replica's reads numbered up to this value.
  uint64_t read = 0;
  uint64_t seen = 0;     // The number of Records messages that the replica has read on this stream.
  bool leaving = false;  // See Options::leaving.
  // True if the replica has not caught up, and this stream has delivered almost no data so far. A
  // replica stays starved if the network drops large packets.
  bool starved = false;
  // How many of the last reads up to `read` have ReadAsked::is_routine.
  uint64_t routine_reads = 0;

  friend bool operator==(const ReplicaAck&, const ReplicaAck&) = default;
};

// A node's answer to a DigestRequest. A replica also forwards the reports of the replicas chained
// to it.
struct DigestReport {
  Epoch epoch;  // The epoch of the record that requested the digest.
  uint64_t round = 0;
  NodeId id;
  std::string digest;       // An encoded engine::Digest.
  bool unverified = false;  // As in Hello.
};

struct Welcome {
  Epoch epoch;
  Lineage lineage;
  History history;
  ConfigurationLog configurations;
  bool full = false;
  bool resumed = false;  // True if this full sync continues the one in Hello::staged.
  bool rewind = false;   // True if the replica must undo its records above `from`.
  uint64_t from = 0;     // The index before the first record that the master will send.
  uint64_t target = 0;   // the master's last index when it had read the Hello
  uint64_t nonce = 0;    // Copied from Hello::nonce.
  uint64_t keys = 0;     // Full sync: the approximate number of entries, or 0 if unknown.
  engine::SnapshotCursor snapshot_begin;  // Full sync: where the snapshot starts.
  uint64_t hash_seed = 0;  // Full sync: the seed of the hash that orders the entries.
};

struct Refused {
  Epoch promise;  // The highest epoch that the refusing member has accepted.
  std::string why;
  bool old_copy = false;  // True if the replica's data directory is an outdated copy.
};

struct Entries {
  std::string records;
  // Only for a full sync. `at` is the snapshot's cursor. `floor` is an index that the log had
  // already reached when these entries and all later ones were read.
  engine::SnapshotCursor at;
  uint64_t floor = 0;
};

// Ends a snapshot, or the answer to a RewindKeys. `last` is the master's last index at that time.
struct EntriesEnd {
  uint64_t last = 0;
};

// Asks the master for the current entries of the keys that a rewind must restore. `records` lists
// the keys, each encoded as a kDelete record.
struct RewindKeys {
  std::string records;
  bool more = false;  // True if another batch follows once this batch is answered.
};

struct Records {
  Epoch epoch;
  uint64_t first = 0;
  uint64_t last = 0;
  SharedBytes records;
  uint64_t commit = 0;
  uint64_t end = 0;    // the master's last index
  uint64_t sync = 0;   // a writer waits until the replica has synced this index
  uint64_t round = 0;  // The ReadIndex round that the replica must echo (read_index.h).
  // The replica's reads up to the number `read` must see the log up to `read_index`.
  uint64_t read = 0;
  uint64_t read_index = 0;
  int64_t sent_ns = 0;  // The send time on the sender's monotonic clock, or 0 if unknown.
  uint64_t held = 0;    // The last index that the master has persisted, or 0 if not reported.
  // Opaque bytes for the layer above, delivered after the records. Delivery is not guaranteed.
  std::string attachment = {};
  // True if nobody is waiting for an acknowledgement, so the replica may defer it until a later
  // message. This message is then not counted in ReplicaAck::seen.
  bool ack_later = false;
  bool in_sync = false;  // True if the master counts the replica as in sync (in_sync_replicas.h).
};

// If records arrive with this much queueing delay, the replica assumes that more records are queued
// behind them. If none are, the sender corrects the assumption with a heartbeat.
inline constexpr absl::Duration kLateRecords = absl::Milliseconds(50);

// Generated by the transport when one part of a large message has arrived. No heartbeat can overtake
// that message, so each part of a Records message has these fields of Records, with the values that
// they had when the part was sent.
struct Arriving {
  uint64_t end = 0;
  uint64_t round = 0;
};

// Ends a stream because one of its ends has removed a secret or a certificate authority. The replica
// will dial again, to prove the credentials that remain. The replica's transport sends this message,
// or the master's transport generates it.
struct Reauthenticating {};

using Message = std::variant<Hello, ReplicaAck, RewindKeys, Welcome, Refused, Entries, EntriesEnd,
                             Records, Arriving, DigestReport, Reauthenticating>;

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
