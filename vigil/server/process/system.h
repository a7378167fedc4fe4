// What vigil-server needs of its machine: files, sockets and its own addresses.
#ifndef VIGIL_SERVER_PROCESS_SYSTEM_H_
#define VIGIL_SERVER_PROCESS_SYSTEM_H_

#include <sys/socket.h>
#include <unistd.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/redis/client/socket.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/lines.h"
#include "vigil/redis/config/rewrite.h"
#include "vigil/redis/net/sockets.h"

namespace vigil::redis {

absl::StatusOr<ConfigFile> ReadFile(const std::string& path);
// The lines of `path` (empty: none; "-": standard input) and then `more`, with
// their includes.
ConfigLines ReadConfigLines(const std::string& path, const ConfigLines& more, Faults& faults);
// Changes the file of `source`, or the target of that link, and keeps its owner and mode.
// Its text is read here; includes are relative to `start_dir`.
//   kFailedPrecondition  it is not a writable file
//   kUnavailable         the disk is full, or has failed
absl::Status RewriteFile(ConfigSource source, const std::string& start_dir,
                         const Rewriter& rewrite);

// The IP address of this end.
std::string LocalHostOf(const Descriptor& socket);

bool IsLoopback(const std::string& host);
// The IP addresses of a name, or of an IP address.
std::vector<std::string> Resolve(const std::string& host);
bool IsThisMachine(const std::string& host);
// The address of the default route, or else of any network, or else loopback.
std::string PrimaryHost();
// The address from which this machine would call `to`. Empty: it has no route.
std::string LocalHostTowards(const Endpoint& to);
std::string MachineName();

// Gives the system the free pages that malloc keeps, as after a burst of messages.
void ReturnFreeMemory();

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_SYSTEM_H_
