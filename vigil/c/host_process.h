// HostProcess: a host that this process has started, until that host has opened its node.
//
// The host's standard input is a socket. It reads its options there, so that no secret appears among
// its arguments, and answers with one byte of a status code, and the message. Its standard output
// and error are the log.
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

// The first argument of such a host. The second is its directory, for those who run ps.
inline constexpr char kSpawnedArgument[] = "--spawned-for";

class HostProcess {
 public:
  // Runs the program `vigil-host` from the folder of this library. It takes over the lock on `log`.
  static absl::StatusOr<HostProcess> Spawn(const NodeConfig& config, const Descriptor& log);

  // Returns the result of the start; nullopt: it goes on. Does not wait.
  //   kAborted        the host has died
  //   kAlreadyExists  another owner has the directory, and keeps it
  std::optional<absl::Status> Poll() const;

 private:
  HostProcess(Descriptor socket, std::string dir)
      : socket_(std::move(socket)), dir_(std::move(dir)) {}

  Descriptor socket_;
  std::string dir_;
};

}  // namespace vigil::c

#endif  // VIGIL_C_HOST_PROCESS_H_
