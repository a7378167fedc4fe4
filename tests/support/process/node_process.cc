#include "tests/support/process/node_process.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <mutex>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "tests/support/process/data_set.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/parent.h"

namespace vigil::process {
namespace {

int ReportFailure(const absl::Status& status) {
  SendReport(Failed{status.ToString()});
  return EXIT_FAILURE;
}

}  // namespace

Options ToOptions(const NodeConfig& config, const std::string& group) {
  Options options;
  options.group = group;
  options.node_id = config.name();
  int node = 0;
  for (const absl::string_view address : absl::StrSplit(config.addresses, ','))
    options.members.push_back({NodeName(node++), std::string(address)});
  options.data_dir = config.data_dir;
  options.logger = LogToStderr;
  // The addresses are on loopback, or in network namespaces that nobody else can reach.
  options.security.protected_mode = false;
  return options;
}

void LogToStderr(LogSeverity severity, std::string_view line) {
  if (severity == LogSeverity::kDebug) return;
  const std::string text =
      absl::StrCat(absl::FormatTime("%H:%M:%E3S ", absl::Now(), absl::LocalTimeZone()),
                   severity == LogSeverity::kWarning ? "# " : "* ", std::string(line), "\n");
  // One call for each line, so that the lines of several threads stay whole.
  std::fwrite(text.data(), 1, text.size(), stderr);
}

NodeState StateOf(const Node& node) {
  const NodeStatus s = node.status();
  return {.master = s.role.role == NodeRole::kMaster,
          .epoch = s.role.epoch,
          .master_name = s.role.master,
          .last_index = s.last_index,
          .persisted_index = s.persisted_index,
          .commit_index = s.commit_index,
          .lag = s.lag,
          .linked = s.linked,
          .syncing = s.syncing,
          .in_full_sync = std::ranges::count(s.tasks, "full_sync", &TaskStatus::what) > 0,
          .full_syncs = s.full_syncs,
          .rewinds = s.rewinds,
          .dropped_writes = s.dropped_writes,
          .keys = s.keys,
          .health = s.health.ok() ? "" : s.health.ToString(),
          .unavailable_reason =
              absl::StrCat(s.refusal, s.refusal.empty() ? "" : "; ", s.unavailable_reason),
          .member = s.kind == MemberKind::kMember,
          .formed = s.formed,
          .loading = s.loading};
}

int RunNode(const Options& options, absl::Duration state_period,
            absl::FunctionRef<std::unique_ptr<Application>(Node&)> make) {
  // If the supervisor is gone, a write fails instead of raising a signal.
  std::signal(SIGPIPE, SIG_IGN);
  const auto opened = Node::Open(options);
  if (!opened.ok()) return ReportFailure(opened.status());
  Node& node = **opened;
  const std::unique_ptr<Application> application = make(node);
  SendReport(Opened{});

  std::mutex mu;  // so that no state is sent after a newer one
  const auto send_state = [&] {
    const std::lock_guard lock(mu);
    SendReport(StateOf(node));
  };
  // The supervisor must know the master of an epoch even if it is killed now.
  const Subscription roles = node.OnRole([&](const RoleView& view) {
    send_state();
    application->OnRole(view);
  });

  absl::Status status;
  bool quit = false;
  const auto execute = [&](std::string_view line) {
    const absl::Status known = Dispatch(
        line,
        [&](const Run&) {
          application->Stop();
          application->Start();
        },
        [&](const Halt&) {
          application->Stop();
          send_state();
          SendReport(Halted{});
        },
        [&](const Dump& dump) {
          status = DumpDataSet(node, dump.path);
          send_state();  // shows whether the log has grown meanwhile
          if (status.ok()) SendReport(Dumped{});
        },
        [&](const Quit&) { quit = true; });
    if (!known.ok()) status = application->Execute(line);
    return status.ok() && !quit;
  };
  ServeCommands(state_period, execute, [&] {
    send_state();
    application->OnTick();
  });
  return status.ok() ? EXIT_SUCCESS : ReportFailure(status);
}

}  // namespace vigil::process
