// Operating system access for vigil-server: files, sockets and the machine's own addresses.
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
// Returns the lines of the file `path` followed by `more`, with includes expanded. An empty `path`
// means no file, and "-" means standard input.
ConfigLines ReadConfigLines(const std::string& path, const ConfigLines& more, Faults& faults);
// Reads the file named by `source`, and replaces its text with the result of `rewrite`. Follows
// symbolic links, and preserves the owner and mode. Includes are relative to `start_dir`. Errors:
//   kFailedPrecondition  the path is not a writable file
//   kUnavailable         the disk is full, or has failed
absl::Status RewriteFile(ConfigSource source, const std::string& start_dir,
                         const Rewriter& rewrite);

// Returns the socket's local IP address.
std::string LocalHostOf(const Descriptor& socket);

bool IsLoopback(const std::string& host);
// Returns the IP addresses of `host`, which is a host name or an IP address.
std::vector<std::string> Resolve(const std::string& host);
bool IsThisMachine(const std::string& host);
// Returns the local address for the default route. Falls back to any interface's address, and then
// to loopback.
std::string PrimaryHost();
// Returns the local address that a connection to `to` would use. Empty if there is no route.
std::string LocalHostTowards(const Endpoint& to);
std::string MachineName();

// Releases malloc's free pages to the operating system, for example after a burst of messages.
void ReturnFreeMemory();

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_SYSTEM_H_
