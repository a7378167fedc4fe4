// HostProcess: tracks a vigil-host that this process has started, until the host has opened its
// node.
//
// The host's standard input is a socket. The host reads its options from the socket, so that no
// secret appears on its command line. It answers with a one-byte status code followed by the
// message. Its standard output and standard error go to the log.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_C_HOST_PROCESS_H_
#define VIGIL_C_HOST_PROCESS_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/base/descriptor.h"
#include "vigil/c/option_lines.h"

namespace vigil::c {

// The first argument of a spawned host. The second argument is the host's directory, so that ps
// shows it.
inline constexpr char kSpawnedArgument[] = "--spawned-for";

class HostProcess {
 public:
  // Runs the program `vigil-host` from the directory of this library. The caller holds a flock on
  // the file `log`, which keeps other processes from starting a host too. The host inherits that
  // lock, and releases it once it listens.
  static absl::StatusOr<HostProcess> Spawn(const NodeConfig& config, const Descriptor& log);

  // Returns the result of the start, or nullopt if the host is still starting. Does not wait.
  //   kAborted        the host has died
  //   kAlreadyExists  another process runs the directory's node, and the host may not replace it
  std::optional<absl::Status> Poll() const;

 private:
  HostProcess(Descriptor socket, std::string dir)
      : socket_(std::move(socket)), dir_(std::move(dir)) {}

  Descriptor socket_;
  std::string dir_;
};

}  // namespace vigil::c

#endif  // VIGIL_C_HOST_PROCESS_H_
