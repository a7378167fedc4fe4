// The server group of commands: INFO, CONFIG, ROLE, WAIT, SAVE, SLOWLOG, ...
#ifndef VIGIL_REDIS_COMMANDS_SERVER_H_
#define VIGIL_REDIS_COMMANDS_SERVER_H_

#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "vigil/internal/hooks.h"
#include "vigil/metrics.h"
#include "vigil/node.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/rewrite.h"
#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// The settings and callbacks through which the server commands act on the hosting program. A port
// that is embedded in an application uses the defaults, and so refuses SHUTDOWN and REPLICAOF.
struct ServerHost {
  Config config = {};
  std::string config_file = {};
  std::string run_id = {};  // If empty, a random run id is generated.
  // A stop request on this token cancels the commands that are waiting.
  std::stop_token stopping = {};
  // Asks the process to shut down. Does not block.
  std::function<void()> shutdown = {};
  // Executes REPLICAOF; nullopt stands for NO ONE. May block. Returns kAlreadyExists if this server
  // already follows the master of the given server.
  std::function<absl::Status(const std::optional<Endpoint>&)> replicaof = {};
  // Called with the new directives and users just before a command changes them, so that the other
  // ports of the process refuse the same clients as this port. The callback also applies
  // process-wide directives such as loglevel. If the callback returns an error, the command fails.
  std::function<absl::Status(const Config&)> set_access = {};
  // Called when another server of the deployment, having logged in to this port, reports the user
  // and password that it has used (REPLCONF MASTERAUTH). Does not block.
  std::function<void(std::string_view user, std::string_view password)> offer_password = {};
  // Called when a sentinel asks this server to send its replication credentials (masterauth) to the
  // server at the given address (REPLCONF OFFER). Does not block.
  std::function<void(const Endpoint&)> offer_to = {};
  // Returns the secret with which a sentinel authenticates in the group's own protocol, or an empty
  // string to withhold the secret. Does not block.
  std::function<std::string()> witness_secret = [] { return std::string(); };
  // Rewrites `config_file`. Calls run one at a time. Returns kFailedPrecondition if the file is not
  // writable.
  std::function<absl::Status(const Rewriter&)> rewrite = [](const Rewriter&) {
    return absl::FailedPreconditionError("The server is running without a config file");
  };
  // Takes a snapshot of the data, calls `on_taken`, and writes the snapshot to the RDB file `path`.
  // Blocks until the file is written.
  std::function<absl::Status(const std::string& path, absl::FunctionRef<void()> on_taken)>
      write_rdb = {};
  // Durably renames a file from `write_rdb` to the name in the directive `dbfilename`.
  std::function<absl::Status(const std::string& path)> replace_dump = {};
  // Set only for a sentinel. Returns the fields of INFO's Sentinel section. A sentinel has no node,
  // so its only server commands are ACL, INFO and SHUTDOWN.
  std::function<std::vector<InfoField>()> sentinel_info = {};
};

class Service;

enum class ExitSave { kUnwanted, kDue, kDone };

// Decides when the RDB file must be saved. Only one thread may use a SaveSchedule.
struct SaveSchedule {
  // Starts a background save if one is due according to the directive `save`. Does not block. Call
  // `tick` regularly, with the service that owns the command table.
  std::function<void(Service&)> tick;
  // Decides whether to save before the process exits. Call `at_exit` after the service has been
  // destroyed. `on_signal` is the value of shutdown-on-sigterm or shutdown-on-sigint.
  std::function<ExitSave(const NodeStatus&, const std::string& on_signal)> at_exit;
};

SaveSchedule AddServerCommands(CommandTable& table, ServerHost host = {});

std::string TemporaryDumpName();
// Returns a warning if the node has jobs, which an RDB file cannot hold. Empty if it has none.
std::string WarningOfUnsavedJobs(const NodeStatus& status);
// Returns true if the working directory is writable. If it is not, the directive `save` is ignored.
bool IsDirWritable();

// Returns a random run id of 40 hexadecimal digits.
std::string NewRunId();

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_COMMANDS_SERVER_H_
