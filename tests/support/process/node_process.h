// The process of a supervised node: it embeds a vigil::Node and an application, and speaks
// node_protocol.h. Its log goes to stderr.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_NODE_PROCESS_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_NODE_PROCESS_H_

#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/support/process/node_protocol.h"
#include "vigil/vigil.h"

namespace vigil::process {

// What runs beside the node. It sends its own reports (parent.h), from any thread.
class Application {
 public:
  virtual ~Application() = default;

  virtual void Start() = 0;  // REQUIRES: not running
  virtual void Stop() = 0;   // waits for the writes in flight, if any
  // Executes a command that is not in node_protocol.h. An error ends the process.
  virtual absl::Status Execute(std::string_view command) = 0;

  // Called on the callback thread of the node.
  virtual void OnRole(const RoleView&) {}
  // Called after each periodic NodeState.
  virtual void OnTick() {}
};

// The default options, with the members, the directory, and LogToStderr().
Options ToOptions(const NodeConfig& config, const std::string& group);
void LogToStderr(LogSeverity severity, std::string_view line);

NodeState StateOf(const Node& node);

// Opens the node and serves commands until Quit. Reports its state every `state_period`. Returns
// the exit status.
int RunNode(const Options& options, absl::Duration state_period,
            absl::FunctionRef<std::unique_ptr<Application>(Node&)> make);

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_NODE_PROCESS_H_
