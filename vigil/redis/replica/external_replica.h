// An ExternalReplica writes to a store that is a copy of a Redis server's data.
//
// The store's SourceOffset records how far the copy has progressed. Each write updates the source
// offset in the same log record. A write applies only if the stored source offset is still the one
// that this object last saw. So nothing is applied twice, out of order, or after a promotion, even
// if crashes and failovers happen between two writes.
//
// Thread-safety: thread-compatible.
// Lifetime: the node must outlive this object.
#ifndef VIGIL_REDIS_REPLICA_EXTERNAL_REPLICA_H_
#define VIGIL_REDIS_REPLICA_EXTERNAL_REPLICA_H_

#include <cstdint>
#include <cstdio>
#include <stop_token>
#include <string>
#include <tuple>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/random.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/replica/psync.h"

namespace vigil::redis {

struct SourceOffset {
  using enum ExternalReplicaState::Phase;

  ExternalReplicaState::Phase phase = kOff;
  std::string source = {};      // The "host:port" of the Redis server. Empty when loading files.
  ReplicationPoint point = {};  // If `point.id` is empty, replication needs a full sync.
  int database = 0;             // The database that the command stream has selected.
  uint64_t stamp = 0;           // Changes with each write, so that each source offset is unique.
  // True if Redis has data that this copy could not apply. Only a full sync clears the flag.
  bool stopped = false;
  bool from_redis_6 = false;

  // Reads the source offset from the store.
  // REQUIRES: `data` is a transaction of HookedNode::UpdateFromSource.
  static SourceOffset In(Transaction& data);
  absl::Status StoreIn(Transaction& data) const;
  static absl::StatusOr<SourceOffset> Of(Node& node);

  static auto Members(auto& self) {
    return std::tie(self.source, self.point.id, self.point.offset, self.database, self.stamp,
                    self.stopped, self.from_redis_6);
  }
  bool operator==(const SourceOffset&) const = default;
};

// Returns kFailedPrecondition if the store has keys. Only an empty store may become an external
// replica.
absl::Status CheckEmpty(Node& node, Transaction& data);
// Deletes everything that is copied from Redis: the keys and the function libraries.
absl::Status DeleteCopy(Transaction& data);

class ExternalReplica {
 public:
  ExternalReplica(Node& target, SourceOffset present, std::stop_token cancel)
      : node_(target), source_offset_(std::move(present)), cancel_(std::move(cancel)) {}

  bool is_cancelled() const { return cancel_.stop_requested(); }
  Node& node() const { return node_; }
  const SourceOffset& source_offset() const { return source_offset_; }

  // Runs `body` as one transaction. `body` may change the source offset. Retries while there is
  // back-pressure. Returns kAborted if another writer has changed the source offset.
  absl::Status Write(absl::FunctionRef<absl::Status(Transaction&, SourceOffset&)> body,
                     Ack ack = Ack::kMemory);
  absl::Status MoveTo(const SourceOffset& to);
  // Empties the store, and sets SourceOffset::phase to loading. The store refuses reads until a
  // later write changes the phase.
  absl::Status BeginLoading();
  // Loads `file` from its beginning to the end of its RDB data. Returns the same errors as
  // ImportRdb() and Write().
  absl::Status LoadRdb(std::FILE& file, ImportOptions options);

 private:
  Node& node_;
  SourceOffset source_offset_;
  const std::stop_token cancel_;
  uint64_t stamp_ = RandomFromSystem();
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_EXTERNAL_REPLICA_H_
