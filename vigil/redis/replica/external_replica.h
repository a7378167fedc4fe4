// ExternalReplica: writes to a store that is a copy of Redis' data.
//
// Each write moves the store's SourceOffset, in the same record, and applies only if the source offset
// is still where this object has left it. So nothing is applied twice, out of order, or after a
// promotion, whichever crashes and failovers come between two writes.
//
// Thread-safety: thread-compatible. Lifetime: the node outlives it.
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
  std::string source = {};      // "host:port"; empty: files
  ReplicationPoint point = {};  // without an id, it takes a full sync to go on
  int database = 0;             // that the stream has selected
  uint64_t stamp = 0;           // so that no two writes leave the same source offset
  // Redis has data that this copy could not take. Only a full sync resets it.
  bool stopped = false;
  bool from_redis_6 = false;

  // REQUIRES: a transaction of UpdateFromSource.
  static SourceOffset In(Transaction& data);
  absl::Status StoreIn(Transaction& data) const;
  static absl::StatusOr<SourceOffset> Of(Node& node);

  static auto Members(auto& self) {
    return std::tie(self.source, self.point.id, self.point.offset, self.database, self.stamp,
                    self.stopped, self.from_redis_6);
  }
  bool operator==(const SourceOffset&) const = default;
};

// Only an empty store may become an external replica. Otherwise: kFailedPrecondition.
absl::Status CheckEmpty(Node& node, Transaction& data);
// All that a Redis has: the keys, and the libraries of functions.
absl::Status DeleteCopy(Transaction& data);

class ExternalReplica {
 public:
  ExternalReplica(Node& target, SourceOffset present, std::stop_token cancel)
      : node_(target), source_offset_(std::move(present)), cancel_(std::move(cancel)) {}

  bool is_cancelled() const { return cancel_.stop_requested(); }
  Node& node() const { return node_; }
  const SourceOffset& source_offset() const { return source_offset_; }

  // One transaction, in which `body` may change the source offset. It waits out back-pressure.
  // kAborted: somebody else has moved the source offset.
  absl::Status Write(absl::FunctionRef<absl::Status(Transaction&, SourceOffset&)> body,
                     Ack ack = Ack::kMemory);
  absl::Status MoveTo(const SourceOffset& to);
  // Empties the store, which then refuses reads until the phase is changed.
  absl::Status BeginLoading();
  // Reads `file` from its beginning to the end of its RDB data. Errors: as ImportRdb and Write.
  absl::Status LoadRdb(std::FILE& file, ImportOptions options);

 private:
  Node& node_;
  SourceOffset source_offset_;
  const std::stop_token cancel_;
  uint64_t stamp_ = RandomFromSystem();
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_EXTERNAL_REPLICA_H_
