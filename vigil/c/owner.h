// Owner: runs a node in this process, together with the Redis port through which other processes
// reach the node. The process is a host (host.h), or an application that embeds the node.
//
// The port has three commands beyond those of a normal Redis port. Each replies with an array of a
// status code, its message, and the result if there is one. An error reply means that nothing was
// run.
//
//   VIGIL.ATTACH option-lines   refuses a process of another node; returns a warning or ""
//   VIGIL.STOP [successor]      stops a host; with a successor, only if the host yields to it
//   VIGIL.CALL verb key value [option-name option-text]...    runs an ApiRequest
//
// Thread-safety: thread-safe between Open and Close.
#ifndef VIGIL_C_OWNER_H_
#define VIGIL_C_OWNER_H_

#include <atomic>
#include <memory>
#include <optional>
#include <stop_token>
#include <string_view>

#include "absl/status/statusor.h"
#include "vigil/c/journal.h"
#include "vigil/c/openers.h"
#include "vigil/c/option_lines.h"
#include "vigil/c/owner_lock.h"
#include "vigil/c/request.h"
#include "vigil/node.h"
#include "vigil/redis.h"
#include "vigil/untyped_cache.h"

namespace vigil::redis {
class Service;
struct PortSockets;
}  // namespace vigil::redis

namespace vigil::c {

inline constexpr char kAttachCommand[] = "vigil.attach";
inline constexpr char kStopCommand[] = "vigil.stop";
inline constexpr char kCallCommand[] = "vigil.call";

// The successors in VIGIL.STOP. Only a spawned host yields, and only to a host in the foreground.
// Hosts of neighbouring versions replace each other, so these texts must not change.
inline constexpr char kSpawnedSuccessor[] = "spawned";
inline constexpr char kForegroundSuccessor[] = "0 foreground";

enum class OwnerKind { kApplication, kSpawnedHost, kForegroundHost };

class Owner {
 public:
  // Locks the directory and starts listening. Connections are not served until Open has returned.
  // Returns null if another process is the owner.
  static absl::StatusOr<std::unique_ptr<Owner>> TryListen(const NodeConfig& config, OwnerKind kind);
  // Loads the data and starts serving. Before it serves, a host replays its journal. Returns the
  // errors of Node::Open and RedisServer::Start.
  absl::Status Open(const TaskOptions& task = {});

  ~Owner() { closing_ = true; }

  // See Execute in request.h.
  absl::Status Run(const ApiRequest& request, MonoTime deadline, TakeResult take);
  // This object must outlive each call of the result.
  internal::UntypedCache OpenCache(std::string_view name, const CacheOptions& options);
  // See HookedNode::ReasonToRestart. A CacheNode restarts by itself.
  absl::Status ReasonToRestart() const;
  // REQUIRES: this process is a host.
  Journal& journal() { return *journal_; }
  // See Journal::Maintain. Does nothing once Close has begun. REQUIRES: the node has a directory.
  void MaintainJournal();
  absl::StatusOr<int> Connect() { return port_->Connect(); }
  Openers::Survey TakeSurvey();
  // Whether the node has keys, locks or jobs that would end with this process.
  bool HoldsKeysWithoutDisk() const;
  bool is_asked_to_stop() const { return is_asked_to_stop_; }
  // False if the lock or the socket has been removed, so that no further process can attach.
  bool IsReachable() const;
  // Answers the requests that clients have already sent, and closes the node. The directory stays
  // locked until the destructor runs.
  absl::Status Close();

 private:
  Owner(const NodeConfig& config, OwnerKind kind) : config_(config), kind_(kind) {}
  RedisServerOptions PortOptions() const;
  absl::Status OpenNode(const TaskOptions& task);
  absl::Status OpenPort();
  absl::StatusOr<std::string> Attach(uint64_t client, const std::string& lines);
  absl::Status AskToStop(std::string_view successor);

  const NodeConfig config_;
  const OwnerKind kind_;
  std::atomic<bool> closing_ = false;
  std::atomic<bool> is_asked_to_stop_ = false;
  std::stop_source backups_;      // Close cancels a running backup.
  bool watches_journal_ = false;  // Only the port's thread uses it.
  Mutex maintaining_;             // Keeps the node open during MaintainJournal.
  bool is_joining_ = false;       // Whether kJoiningFile exists. See owner.cc.
  Openers openers_{config_};
  std::unique_ptr<OwnerLock> lock_;
  SocketPath socket_{"", Descriptor(-1)};
  std::shared_ptr<redis::PortSockets> listening_;
  std::unique_ptr<Node> node_;  // Null if the node is a CacheNode.
  std::unique_ptr<CacheNode> cache_node_;
  std::shared_ptr<Journal> journal_;
  std::unique_ptr<RedisServer> port_;
  redis::Service* service_ = nullptr;  // The service behind port_. Valid until the node closes.
};

}  // namespace vigil::c

#endif  // VIGIL_C_OWNER_H_
