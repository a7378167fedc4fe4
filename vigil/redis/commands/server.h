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
#include "vigil/metrics.h"
#include "vigil/node.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/rewrite.h"
#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// What the program that owns the process lets these commands do. An application's
// port has the defaults, and so refuses SHUTDOWN and REPLICAOF.
struct ServerHost {
  Config config = {};
  std::string config_file = {};
  std::string run_id = {};  // empty: a random one
  // Ends the commands that wait.
  std::stop_token stopping = {};
  // Does not wait.
  std::function<void()> shutdown = {};
  // nullopt: NO ONE. May wait. kAlreadyExists: it follows that server's master.
  std::function<absl::Status(const std::optional<Endpoint>&)> replicaof = {};
  // Gets the directives and users as a command is about to leave them, so that the process'
  // other ports refuse whom this one will. It also obeys those that are about the process,
  // such as loglevel. An error refuses the command.
  std::function<absl::Status(const Config&)> set_access = {};
  // Another server says with what it has logged in. Does not wait.
  std::function<void(std::string_view user, std::string_view password)> offer_password = {};
  // A sentinel has found a server that may need such an offer. Does not wait.
  std::function<void(const Endpoint&)> offer_to = {};
  // With which a sentinel gets into the group's protocol. Empty: it is not told. Does not wait.
  std::function<std::string()> witness_secret = [] { return std::string(); };
  // Rewrites `config_file`; one call at a time. kFailedPrecondition: it is not writable.
  std::function<absl::Status(const Rewriter&)> rewrite = [](const Rewriter&) {
    return absl::FailedPreconditionError("The server is running without a config file");
  };
  // Writes an RDB file, with the data of a moment before its call of `on_taken`. Waits.
  std::function<absl::Status(const std::string& path, absl::FunctionRef<void()> on_taken)>
      write_rdb = {};
  // Renames such a file to `dbfilename`, durably.
  std::function<absl::Status(const std::string& path)> replace_dump = {};
  // Of a sentinel: the lines of that section of INFO. It has no node, and gets only
  // ACL, INFO and SHUTDOWN.
  std::function<std::vector<InfoField>()> sentinel_info = {};
};

class Service;

enum class ExitSave { kUnwanted, kDue, kDone };

// When the RDB file is to be saved. For one thread.
struct SaveSchedule {
  // Begins a background save if the directive `save` asks for one. Does not wait. Call it
  // regularly, with the service of the table.
  std::function<void(Service&)> tick;
  // Call it when that service is gone. `on_signal`: the value of shutdown-on-sigterm, or its like.
  std::function<ExitSave(const NodeStatus&, const std::string& on_signal)> at_exit;
};

SaveSchedule AddServerCommands(CommandTable& table, ServerHost host = {});

std::string TemporaryDumpName();
// Save points hold only then.
bool IsDirWritable();

// 40 hexadecimal digits.
std::string NewRunId();

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_COMMANDS_SERVER_H_
