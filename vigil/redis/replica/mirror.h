// Mirror: writes to a store that is a copy of Redis' data.
//
// Each write moves the store's Bookmark, in the same record, and applies only if the bookmark
// is still where this object has left it. So nothing is applied twice, out of order, or after a
// promotion, whichever crashes and failovers come between two writes.
//
// Thread-safety: thread-compatible. Lifetime: the node outlives it.
#ifndef VIGIL_REDIS_REPLICA_MIRROR_H_
#define VIGIL_REDIS_REPLICA_MIRROR_H_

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

struct Bookmark {
  using enum MirrorState::Phase;

  MirrorState::Phase phase = kOff;
  std::string source = {};      // "host:port"; empty: files
  ReplicationPoint point = {};  // without an id, it takes a full sync to go on
  int database = 0;             // that the stream has selected
  uint64_t stamp = 0;           // so that no two writes leave the same bookmark
  // Redis has data that this copy could not take. Only a full sync resets it.
  bool stopped = false;
  bool from_redis_6 = false;

  // REQUIRES: a transaction of UpdateMirror.
  static Bookmark In(Transaction& data);
  absl::Status StoreIn(Transaction& data) const;
  static absl::StatusOr<Bookmark> Of(Node& node);

  static auto Members(auto& self) {
    return std::tie(self.source, self.point.id, self.point.offset,
                    self.database, self.stamp, self.stopped, self.from_redis_6);
  }
  bool operator==(const Bookmark&) const = default;
};

// Only an empty store may become a mirror. Otherwise: kFailedPrecondition.
absl::Status CheckEmpty(Node& node, Transaction& data);

class Mirror {
 public:
  Mirror(Node& target, Bookmark present, std::stop_token cancel)
      : node_(target),
        bookmark_(std::move(present)),
        cancel_(std::move(cancel)) {}

  bool is_cancelled() const { return cancel_.stop_requested(); }
  Node& node() const { return node_; }
  const Bookmark& bookmark() const { return bookmark_; }

  // One transaction, in which `body` may change the bookmark. It waits out back-pressure.
  // kAborted: somebody else has moved the bookmark.
  absl::Status Write(
      absl::FunctionRef<absl::Status(Transaction&, Bookmark&)> body,
      Ack ack = Ack::kMemory);
  absl::Status MoveTo(const Bookmark& to);
  // Empties the store, which then refuses reads until the phase is changed.
  absl::Status BeginLoading();
  // Reads `file` from its beginning to the end of its RDB data. Errors: as ImportRdb and Write.
  absl::Status LoadRdb(std::FILE& file, ImportOptions options);

 private:
  Node& node_;
  Bookmark bookmark_;
  const std::stop_token cancel_;
  uint64_t stamp_ = RandomFromSystem();
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_MIRROR_H_
