// Owner: the node of this process, and the Redis port through which attached processes reach it.
//
// The port has two more commands than others. Both answer with an array of a status code, its
// message, and the result if there is one. An error reply means that nothing was run.
//
//   VIGIL.ATTACH option-lines                             whether the owner has the same options
//   VIGIL.CALL verb key value [option-name option-text]...    runs a ApiRequest
//
// Thread-safety: thread-safe, but for Close.
#ifndef VIGIL_C_OWNER_H_
#define VIGIL_C_OWNER_H_

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "vigil/c/owner_lock.h"
#include "vigil/node.h"
#include "vigil/redis.h"

namespace vigil::redis {
class Service;
}

namespace vigil::c {

inline constexpr char kAttachCommand[] = "vigil.attach";
inline constexpr char kCallCommand[] = "vigil.call";

// What a process has asked for.
struct NodeConfig {
  std::string lines;  // as given to vigil_open
  Options options;  // with absolute paths, since a takeover may follow a chdir
  std::string dir;  // of the lock and the socket; empty: the node is not shared
};

class Owner {
 public:
  // Null: another process is the owner. Errors: those of Node::Open and RedisServer::Start.
  static absl::StatusOr<std::unique_ptr<Owner>> TryOpen(
      const NodeConfig& config);

  Node& node() { return *node_; }
  absl::StatusOr<int> Connect() { return port_->Connect(); }
  // Answers what clients have sent, and closes the node. The destructor frees the directory.
  absl::Status Close();

 private:
  Owner() = default;
  absl::Status OpenPort(const NodeConfig& config);

  std::atomic<bool> closing_ = false;
  std::unique_ptr<OwnerLock> lock_;
  SocketPath socket_{"", Descriptor(-1)};
  std::unique_ptr<Node> node_;
  std::unique_ptr<RedisServer> port_;
  redis::Service* service_ = nullptr;  // of port_, until the node closes
};

}  // namespace vigil::c

#endif  // VIGIL_C_OWNER_H_
