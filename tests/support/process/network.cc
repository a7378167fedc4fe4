#include "tests/support/process/network.h"

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/support/process/child.h"
#include "tests/support/process/free_port.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::process {
namespace {

constexpr int kPort = 7000;
constexpr int kHub = -1;  // instead of a node: the namespace with the bridge

std::string IpOf(int node) { return absl::StrCat("10.77.0.", node + 1); }
std::string VethOf(int node) { return absl::StrCat("veth", node); }

UniqueFd CurrentNamespace() { return UniqueFd(open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC)); }

// Looks in the system folders, which may be missing in a user's PATH.
std::string FindTool(const std::string& name) {
  for (const char* folder : {"/usr/sbin/", "/sbin/", "/usr/bin/", "/bin/"}) {
    if (access((folder + name).c_str(), X_OK) == 0) return folder + name;
  }
  return {};
}

// `command` is a system program and its arguments, separated by single blanks.
// An error has its output, which is captured in the file `log`.
absl::Status RunTool(const std::string& command, const std::string& log) {
  std::vector<std::string> words = absl::StrSplit(command, ' ');
  const std::string program = FindTool(words[0]);
  if (program.empty()) return absl::NotFoundError(absl::StrCat(words[0], " is not installed"));
  words.erase(words.begin());
  unlink(log.c_str());
  auto child = Child::Spawn(program, words, log);
  if (!child.ok()) return child.status();
  const std::string ending = (*child)->Reap();
  if ((*child)->exit_status() == 0) return absl::OkStatus();
  std::ostringstream output;
  output << std::ifstream(log).rdbuf();
  return absl::InternalError(absl::StrCat(command, " ", ending, ": ", output.str()));
}

// A namespace exists as long as this object, or a process in it. It has no name outside the
// sandbox.
class Namespaces : public Network {
 public:
  Namespaces(std::vector<std::string> addresses, const std::string& folder)
      : Network(std::move(addresses)), log_(folder + "/tool") {}

  absl::Status Build() {
    if (!hub_.valid()) return absl::UnavailableError("no /proc/self/ns/net");
    absl::Status status = Tools(kHub, {"ip link add hub type bridge", "ip link set hub up"});
    for (int node = 0; node < size() && status.ok(); ++node) status = Connect(node);
    if (!status.ok()) return status;
    // Try each fault once, to find out now whether the machine supports it.
    for (const absl::Status& tried :
         {Cut(0, size() - 1), Lose(0, 1), Reset(0), Slow(0, 1000), Unplug(0), Heal()})
      status.Update(tried);
    return status;
  }

  bool has_faults() const override { return true; }

  absl::Status RunIn(int node, absl::FunctionRef<absl::Status()> start) override {
    if (setns(host(node).fd.get(), CLONE_NEWNET) != 0) return absl::ErrnoToStatus(errno, "setns");
    const absl::Status status = start();
    if (setns(hub_.get(), CLONE_NEWNET) != 0) return absl::ErrnoToStatus(errno, "setns");
    return status;
  }

  absl::Status Cut(int from, int to) override {
    return AddRule(to, absl::StrCat("ip saddr ", IpOf(from), " drop"));
  }

  absl::Status Lose(int node, int percent) override {
    return AddRule(node, absl::StrCat("iifname eth0 numgen random mod 100 < ", percent, " drop"));
  }

  absl::Status Reset(int node) override {
    return AddRule(node, absl::StrCat("iifname eth0 tcp dport ", kPort, " reject with tcp reset"));
  }

  absl::Status Slow(int node, int kilobits_per_second) override {
    host(node).slow = true;
    // Buffer one second of data, so that packets are delayed before they are lost.
    return Tools(node, {absl::StrCat("tc qdisc replace dev eth0 root tbf rate ",
                                     kilobits_per_second, "kbit burst 16kb latency 1000ms")});
  }

  absl::Status Unplug(int node) override {
    host(node).unplugged = true;
    return Tools(kHub, {absl::StrCat("ip link set ", VethOf(node), " down")});
  }

  absl::Status Heal() override {
    absl::Status status;
    for (int node = 0; node < size(); ++node) {
      status.Update(Tools(node, {"nft flush chain inet faults in"}));
      if (std::exchange(host(node).slow, false))
        status.Update(Tools(node, {"tc qdisc del dev eth0 root"}));
      if (std::exchange(host(node).unplugged, false))
        status.Update(Tools(kHub, {"ip link set " + VethOf(node) + " up"}));
    }
    return status;
  }

 private:
  struct Host {
    UniqueFd fd;  // of the node's namespace
    bool slow = false;
    bool unplugged = false;
  };

  Host& host(int node) { return hosts_[static_cast<size_t>(node)]; }

  absl::Status Connect(int node) {
    if (unshare(CLONE_NEWNET) != 0) return absl::ErrnoToStatus(errno, "a namespace for a node");
    hosts_.push_back({CurrentNamespace()});
    if (setns(hub_.get(), CLONE_NEWNET) != 0) return absl::ErrnoToStatus(errno, "setns");
    const absl::Status plugged = Tools(
        kHub, {absl::StrCat("ip link add ", VethOf(node), " type veth peer name eth0 netns /proc/",
                            getpid(), "/fd/", host(node).fd.get()),
               absl::StrCat("ip link set ", VethOf(node), " master hub up")});
    if (!plugged.ok()) return plugged;
    return Tools(node, {absl::StrCat("ip addr add ", IpOf(node), "/24 dev eth0"),
                        "ip link set eth0 up", "ip link set lo up", "nft add table inet faults",
                        "nft add chain inet faults in { type filter hook input "
                        "priority 0 ; }"});
  }

  // Runs the commands one after the other in the namespace of `node`.
  absl::Status Tools(int node, const std::vector<std::string>& commands) {
    for (const std::string& command : commands) {
      const auto run = [&] { return RunTool(command, log_); };
      const absl::Status status = node == kHub ? run() : RunIn(node, run);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status AddRule(int node, const std::string& rule) {
    return Tools(node, {"nft add rule inet faults in " + rule});
  }

  const std::string log_;
  const UniqueFd hub_ = CurrentNamespace();
  std::vector<Host> hosts_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Network>> MakeLoopback(int nodes) {
  const auto ports = FreePorts(nodes);
  if (!ports.ok()) return ports.status();
  std::vector<std::string> addresses;
  for (const int port : *ports) addresses.push_back(absl::StrCat("127.0.0.1:", port));
  return std::make_unique<Network>(std::move(addresses));
}

absl::StatusOr<std::unique_ptr<Network>> MakeNamespaces(int nodes, const std::string& folder) {
  std::vector<std::string> addresses;
  for (int node = 0; node < nodes; ++node)
    addresses.push_back(absl::StrCat(IpOf(node), ":", kPort));
  auto network = std::make_unique<Namespaces>(std::move(addresses), folder);
  if (absl::Status s = network->Build(); !s.ok()) return s;
  return network;
}

}  // namespace vigil::process
