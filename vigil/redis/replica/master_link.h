// MasterLink: one connection to the Redis that a store follows; the shell around Psync.
//
//   socket ─▶ Psync ─┬─ snapshot ─▶ a file without a name ─▶ LoadSnapshot ─┬─▶ ExternalReplica
//                    └─ units ─────────────────────────────▶ CommandReplayer ─────┘
//
// The store keeps its former copy until all of the snapshot has arrived, and has been checked.
//
// Thread-safety: for one thread. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_REDIS_REPLICA_MASTER_LINK_H_
#define VIGIL_REDIS_REPLICA_MASTER_LINK_H_

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/input_file.h"
#include "vigil/redis/client/openssl_resp_client.h"
#include "vigil/redis/follower.h"
#include "vigil/redis/replica/command_replayer.h"

namespace vigil::redis {

class MasterLink {
 public:
  // Is told what the link begins to do, and whether Redis' writes are now arriving.
  using Report = std::function<void(const std::string& news, bool linked)>;
  using OnUnsupported = std::function<void(const RdbUnsupported&)>;

  MasterLink(RespClient& redis, ExternalReplica& external_replica,
             const RedisFollowerOptions& options, Report report,
             OnUnsupported on_unsupported);

  // Returns why it has ended.
  //   kOutOfRange     the stream cannot take the store any further, but a snapshot can
  //   kUnimplemented  the store cannot take the snapshot, so no further attempt would help
  absl::Status Run();

 private:
  absl::Status Take(Psync::Step step);
  absl::Status Spool(std::string_view bytes);
  absl::Status LoadSnapshot();
  absl::Status Start(const ReplicationPoint& point, bool is_full);

  RespClient& redis_;
  ExternalReplica& external_replica_;
  const Report report_;
  const OnUnsupported on_unsupported_;
  Psync psync_;
  CommandReplayer replayer_{external_replica_};
  InputFile snapshot_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_MASTER_LINK_H_
