#include "tests/support/process/supervisor.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "tests/support/process/line_codec.h"

namespace vigil::process {
namespace {

// This program, even if its file was replaced meanwhile.
constexpr char kThisProgram[] = "/proc/self/exe";
// The sum of a writer's time-out and a disk's, on a busy machine.
constexpr absl::Duration kStopTimeout = absl::Seconds(30);

using Exit = SupervisedNode::Exit;

}  // namespace

Supervisor::Supervisor(EventLoop& loop, Network& network, SupervisorOptions options)
    : loop_(loop), network_(network), options_(std::move(options)) {
  for (int node = 0; node < network.size(); ++node) {
    nodes_.push_back({.name = NodeName(node), .dir = options_.folder + "/" + NodeName(node)});
  }
}

Supervisor::~Supervisor() {
  for (const SupervisedNode& n : nodes_) {
    if (n.child) loop_.Unwatch(n.child->output_fd());
  }
}

std::string Supervisor::DataDir(int node) const { return at(node).dir + "/" + options_.data_dir; }

std::optional<int> Supervisor::master() const {
  std::optional<int> found;
  for (int node = 0; node < size(); ++node) {
    const SupervisedNode& n = at(node);
    if (!n.responsive() || !n.state.master) continue;
    if (!found || n.state.epoch > at(*found).state.epoch) found = node;
  }
  return found;
}

// ---- processes --------------------------------------------------------------

absl::Status Supervisor::Start(int node) {
  SupervisedNode& n = at(node);
  std::error_code ignored;  // Spawn() then cannot create the log, and says so
  std::filesystem::create_directory(n.dir, ignored);
  const NodeConfig config{node, network_.addresses(), DataDir(node), n.incarnation + 1};
  return network_.RunIn(node, [&] {
    auto child = Child::Spawn(kThisProgram, {kNodeArgument, Encode(config), options_.application},
                              n.log_path());
    if (!child.ok()) return child.status();
    n = {n.name, n.dir, config.incarnation, *std::move(child)};
    loop_.Watch(n.child->output_fd(), [this, node] { ReadFrom(node); });
    OnStart(node);
    return absl::OkStatus();
  });
}

void Supervisor::Kill(int node) {
  at(node).exit = Exit::kKill;
  if (at(node).child) at(node).child->Kill();
}

absl::Status Supervisor::Quit(int node) {
  at(node).exit = Exit::kQuit;
  return Send(node, process::Quit{});
}

void Supervisor::Pause(int node) {
  at(node).paused = true;
  if (at(node).child) at(node).child->Pause();
}

void Supervisor::Resume(int node) {
  at(node).paused = false;
  if (at(node).child) at(node).child->Resume();
}

// ---- commands ---------------------------------------------------------------

absl::Status Supervisor::SetRunning(bool running) {
  running_ = running;
  for (int node = 0; node < size(); ++node) {
    at(node).halted = false;
    if (!at(node).responsive()) continue;
    const absl::Status sent = running ? Send(node, Run{}) : Send(node, Halt{});
    if (!sent.ok()) return sent;
  }
  if (running) return absl::OkStatus();
  return AwaitAll("end of all writes", kStopTimeout,
                  [](const SupervisedNode& n) { return n.halted || !n.responsive(); });
}

absl::Status Supervisor::DumpAll(absl::Duration timeout) {
  for (int node = 0; node < size(); ++node) {
    at(node).dumped = false;
    if (absl::Status s = Send(node, Dump{at(node).dump_path()}); !s.ok()) return s;
  }
  return AwaitAll("dumps of all nodes", timeout, [](const SupervisedNode& n) { return n.dumped; });
}

// ---- waiting ----------------------------------------------------------------

absl::Status Supervisor::Await(const std::string& what, absl::Duration timeout,
                               absl::FunctionRef<bool()> done) {
  const absl::Status status = loop_.Await(what, timeout, done);
  if (!absl::IsDeadlineExceeded(status)) return status;
  return absl::DeadlineExceededError(absl::StrCat(status.message(), ": ", Describe()));
}

absl::Status Supervisor::AwaitAll(const std::string& what, absl::Duration timeout,
                                  absl::FunctionRef<bool(const SupervisedNode&)> done) {
  return Await(what, timeout, [&] { return std::ranges::all_of(nodes_, done); });
}

absl::Status Supervisor::AwaitExits() {
  return AwaitAll("end of a process", kStopTimeout,
                  [](const SupervisedNode& n) { return !n.exiting(); });
}

// ---- reports ----------------------------------------------------------------

void Supervisor::ReadFrom(int node) {
  Child& child = *at(node).child;
  const bool open = child.Read();
  while (const auto line = child.NextLine()) Handle(node, *line);
  if (!open) Reap(node);
}

void Supervisor::Handle(int node, std::string_view line) {
  SupervisedNode& n = at(node);
  absl::Status status;
  const absl::Status known = Dispatch(
      line,
      [&](const Opened&) {
        n.opened = true;
        if (running_) status = Send(node, Run{});
      },
      [&](const Halted&) { n.halted = true; }, [&](const Dumped&) { n.dumped = true; },
      [&](const NodeState& state) { OnState(node, std::exchange(n.state, state)); },
      [&](const Failed& failed) {
        n.failure = failed.why;
        if (n.may_fail) {
          n.exit = Exit::kKill;
        } else {
          status = absl::InternalError(failed.why);
        }
      });
  if (!known.ok()) status = OnReport(node, line);
  if (status.ok()) return;
  loop_.Fail(absl::InternalError(absl::StrCat("node ", n.name, ": ", status.message())));
}

void Supervisor::Reap(int node) {
  SupervisedNode& n = at(node);
  loop_.Unwatch(n.child->output_fd());
  const std::string ending = n.child->Reap();
  const bool expected =
      n.exit == Exit::kQuit ? n.child->exit_status() == EXIT_SUCCESS : n.exit == Exit::kKill;
  if (!expected) loop_.Fail(absl::InternalError(absl::StrCat("node ", n.name, " ", ending)));
  OnExit(node);
  n.child.reset();
  n.paused = false;
}

// ---- diagnostics ------------------------------------------------------------

std::string Supervisor::Describe() const {
  std::string text;
  for (const SupervisedNode& n : nodes_) {
    absl::StrAppend(&text, text.empty() ? "" : "; ", n.name, " ");
    if (!n.responsive()) {
      text += !n.child ? "is down" : n.paused ? "is stopped" : "is opening";
      continue;
    }
    const NodeState& s = n.state;
    absl::StrAppend(&text, s.master ? "master" : "replica", " of epoch ", s.epoch, " (",
                    s.master_name, ") at ", s.last_index, ", commit ", s.commit_index,
                    s.linked ? ", linked" : "", s.syncing ? ", syncing" : "");
    if (!s.health.empty()) absl::StrAppend(&text, ", ", s.health);
    if (!s.unavailable_reason.empty()) absl::StrAppend(&text, ", ", s.unavailable_reason);
  }
  return text;
}

void Supervisor::PrintLogs(size_t lines) const {
  for (const SupervisedNode& n : nodes_) {
    std::ifstream log(n.log_path());
    std::deque<std::string> last;
    for (std::string line; std::getline(log, line);) {
      last.push_back(std::move(line));
      if (last.size() > lines) last.pop_front();
    }
    std::fprintf(stderr, "-- log of %s, last lines\n", n.name.c_str());
    for (const std::string& line : last) std::fprintf(stderr, "%s\n", line.c_str());
  }
}

}  // namespace vigil::process
