// Owner: runs a node in this process, together with the Redis port through which other processes
// reach the node. The process is a host (host.h), or an application that embeds the node.
//
// The port has three commands beyond those of a normal Redis port. Each replies with an array of a
// status code, its message, and the result if there is one. An error reply means that nothing was
// run.
//
//   VIGIL.ATTACH option-lines   checks that the owner has the same options; returns a HostRank
//   VIGIL.STOP [rank]           stops a host; with a HostRank, only if the host yields to that rank
//   VIGIL.CALL verb key value [option-name option-text]...    runs an ApiRequest
//
// Thread-safety: thread-safe between Open and Close.
#ifndef VIGIL_C_OWNER_H_
#define VIGIL_C_OWNER_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "vigil/c/option_lines.h"
#include "vigil/c/orphaned_journals.h"
#include "vigil/c/owner_lock.h"
#include "vigil/node.h"
#include "vigil/redis.h"

namespace vigil::redis {
class Service;
struct PortSockets;
}  // namespace vigil::redis

namespace vigil::c {

inline constexpr char kAttachCommand[] = "vigil.attach";
inline constexpr char kStopCommand[] = "vigil.stop";
inline constexpr char kCallCommand[] = "vigil.call";

// The precedence of a host. It decides whether a running host must exit in favor of a new host.
struct HostRank {
  static std::optional<HostRank> Parse(const std::string& text);
  std::string ToString() const;

  // Returns true if this host must exit in favor of `other`. A host in the foreground is managed by
  // a supervisor, and never yields. A host that vigil_open has spawned yields to a foreground host,
  // or to a host with a higher value of the option `revision` (vigil/c.h).
  bool YieldsTo(const HostRank& other) const {
    return !foreground && (other.foreground || revision < other.revision);
  }

  uint64_t revision = 0;
  bool foreground = false;
};

class Owner {
 public:
  // Locks the directory and starts listening. Connections are not served until Open has returned.
  // Returns null if another process is the owner. `rank` is set if this process is a host.
  static absl::StatusOr<std::unique_ptr<Owner>> TryListen(const NodeConfig& config,
                                                          std::optional<HostRank> rank = {});
  // Loads the data and starts serving. Before it serves, a host applies the cache invalidations that
  // attached processes could not deliver to its predecessor (orphaned_journals.h). Returns the
  // errors of Node::Open and RedisServer::Start.
  absl::Status Open(const TaskOptions& task = {});

  Node& node() { return *node_; }
  // REQUIRES: this process is a host.
  OrphanedJournals& journals() { return *journals_; }
  absl::StatusOr<int> Connect() { return port_->Connect(); }
  // Whether a client is connected, or has been since the last call.
  bool WasUsed();
  bool is_asked_to_stop() const { return is_asked_to_stop_; }
  // False if the lock or the socket has been removed, so that no further process can attach.
  bool IsReachable() const;
  // Answers the requests that clients have already sent, and closes the node. The directory stays
  // locked until the destructor runs.
  absl::Status Close();

 private:
  Owner(const NodeConfig& config, std::optional<HostRank> rank) : config_(config), rank_(rank) {}
  RedisServerOptions PortOptions() const;
  absl::Status OpenPort();
  absl::Status AskToStop(const std::optional<HostRank>& successor);

  const NodeConfig config_;
  const std::optional<HostRank> rank_;
  std::atomic<bool> closing_ = false;
  std::atomic<bool> is_asked_to_stop_ = false;
  std::atomic<bool> has_attached_ = false;
  std::unique_ptr<OwnerLock> lock_;
  SocketPath socket_{"", Descriptor(-1)};
  std::shared_ptr<redis::PortSockets> listening_;
  std::unique_ptr<Node> node_;
  std::optional<OrphanedJournals> journals_;
  std::unique_ptr<RedisServer> port_;
  redis::Service* service_ = nullptr;  // The service behind port_. Valid until the node closes.
};

}  // namespace vigil::c

#endif  // VIGIL_C_OWNER_H_
