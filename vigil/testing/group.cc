#include <stdlib.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/command/duration_check.h"
#include "engine/concurrency/clock.h"
#include "vigil/testing.h"
#include "vigil/testing/group_network.h"
#include "vigil/testing/incarnation.h"

namespace vigil::testing {
namespace {

constexpr int kClients = -1;  // The node number that stands for all clients.
constexpr absl::Duration kPollInterval = absl::Milliseconds(2);

std::string NameOf(int node) {
  return node == kClients ? "client" : std::string(1, static_cast<char>('a' + node));
}
std::string AddressOf(int node) { return NameOf(node) + ".test:7001"; }

[[noreturn]] void Throw(const std::string& why) {
  throw std::runtime_error("vigil::testing::Group: " + why);
}

std::string MakeDirectory() {
  std::string path = std::filesystem::temp_directory_path() / "vigil_test_XXXXXX";
  if (mkdtemp(path.data()) == nullptr)
    throw std::system_error(errno, std::generic_category(), path);
  return path;
}

// Returns whether both nodes agree that `replica` follows `master` and holds its log up to `index`.
bool Follows(const NodeStatus& replica, const NodeStatus& master, uint64_t index) {
  const auto link =
      std::ranges::find(master.replicas, replica.server.node_id, &ReplicaStatus::name);
  return link != master.replicas.end() && link->linked && !link->syncing &&
         link->match_index >= index && replica.linked && !replica.syncing &&
         replica.role.epoch == master.role.epoch &&
         replica.members_version == master.members_version &&
         replica.kind != MemberKind::kNewcomer && replica.unavailable_reason.empty();
}

}  // namespace

struct Group::Parts {
  struct Member {
    Options options;
    Incarnation* latest = nullptr;
    std::unique_ptr<TestClock> clock = std::make_unique<TestClock>();
  };

  ~Parts() {
    for (Member& each : members) each.clock->SetPaused(false);
    // Kill all nodes before destroying any, because a callback of one node may call another node.
    for (Incarnation& each : incarnations) each.Kill();
    clients.clear();
    incarnations.clear();
    std::error_code ignored;
    if (!directory.empty()) std::filesystem::remove_all(directory, ignored);
  }

  int size() const { return static_cast<int>(members.size()); }
  Member& at(int node) {
    if (node < 0 || node >= size()) Throw(absl::StrCat("there is no node ", node));
    return members[static_cast<size_t>(node)];
  }

  // Applies the configured faults to the network. If `unplugged` is set, that node is also cut off
  // from everybody.
  void ApplyCuts(std::optional<int> unplugged = {}) {
    for (int a = kClients; a < size(); ++a) {
      for (int b = a + 1; b < size(); ++b) {
        network.SetFaults(AddressOf(a), AddressOf(b),
                          {a == unplugged || b == unplugged || cuts.contains({a, b}),
                           paused.contains(a) || paused.contains(b), delays[{a, b}]});
      }
    }
  }

  void Start(int node) {
    Incarnation& next = incarnations.emplace_back();
    const absl::Status started = next.Start(at(node).options, network, *at(node).clock);
    if (!started.ok()) Throw(absl::StrCat("node ", node, " does not start: ", started.ToString()));
    at(node).latest = &next;
  }
  void TellStart(int node) {
    if (options.on_start) options.on_start(node, at(node).latest->node());
  }

  // Returns whether `node` leads a sound group whose reachable members hold its log up to `index`.
  // The role alone is not enough, because a master that is cut off still has the role.
  bool Leads(int node, uint64_t index) {
    const Node& candidate = at(node).latest->node();
    if (!at(node).latest->running() || paused.contains(node) ||
        candidate.role().role != NodeRole::kMaster)
      return false;
    const NodeStatus status = candidate.status();
    int margin = 0;  // The reachable voters minus the unreachable voters.
    for (int other = 0; other < size(); ++other) {
      const auto member = std::ranges::find(status.members, NameOf(other), &MemberStatus::name);
      if (member == status.members.end()) continue;
      const Incarnation& peer = *at(other).latest;
      const bool in_reach =
          peer.running() && !paused.contains(other) && !cuts.contains(std::minmax(node, other));
      if (in_reach && other != node && !Follows(peer.node().status(), status, index)) return false;
      if (in_reach && !peer.node().WaitUntilReady(absl::ZeroDuration()).ok()) return false;
      if (member->kind != MemberKind::kReadReplica) margin += in_reach ? 1 : -1;
    }
    return margin > 0 && status.unavailable_reason.empty() && status.members_change.empty();
  }

  GroupOptions options;
  std::string directory;
  GroupNetwork network;
  std::set<std::pair<int, int>> cuts;  // In each pair, the lower node number comes first.
  std::map<std::pair<int, int>, absl::Duration> delays;  // Keyed like `cuts`.
  std::set<int> paused;
  std::vector<Member> members;
  std::list<Incarnation> incarnations;
  std::vector<std::unique_ptr<Client>> clients;
  int master = 0;
};

Group::Group(int nodes, GroupOptions options) : parts_(std::make_unique<Parts>()) {
  if (nodes < 1 || nodes > 7) Throw(absl::StrCat("nodes is ", nodes, "; allowed: 1 to 7"));
  if (options.directories) parts_->directory = MakeDirectory();
  for (int node = 0; node < nodes; ++node) {
    Options each{.group = "test", .node_id = NameOf(node)};
    for (int i = 0; i < nodes; ++i) each.members.push_back({NameOf(i), AddressOf(i)});
    if (options.directories) each.data_dir = parts_->directory + "/" + each.node_id;
    if (options.configure) options.configure(each);
    parts_->members.push_back({std::move(each)});
  }
  parts_->options = std::move(options);
  for (int node = 0; node < nodes; ++node) parts_->Start(node);
  WaitForMaster();
  for (int node = 0; node < nodes; ++node) parts_->TellStart(node);
}

Group::~Group() = default;

int Group::size() const { return parts_->size(); }
Node& Group::operator[](int node) { return parts_->at(node).latest->node(); }
int Group::master() const { return parts_->master; }
Options& Group::options(int node) { return parts_->at(node).options; }
std::string Group::log(int node) const { return parts_->at(node).latest->log(); }

std::vector<int> Group::replicas() const {
  std::vector<int> others;
  for (int node = 0; node < size(); ++node) {
    if (node != master()) others.push_back(node);
  }
  return others;
}

Client& Group::Connect(ClientOptions options) {
  options.addresses.clear();
  for (int node = 0; node < size(); ++node) options.addresses.push_back(AddressOf(node));
  if (!options.logger) options.logger = [](LogSeverity, std::string_view) {};
  if (absl::Status s = options.Validate(); !s.ok()) Throw(s.ToString());
  auto client =
      ConnectOver(parts_->network.ForClient(AddressOf(kClients)), options, parts_->options.timeout);
  if (!client.ok()) Throw("no client: " + client.status().ToString());
  return *parts_->clients.emplace_back(*std::move(client));
}

int Group::WaitForMaster() {
  const SystemClock clock;
  const MonoTime deadline = clock.Mono() + parts_->options.timeout;
  // The end of a master's log when its group was first seen to be sound, by node and epoch. The
  // target must stay fixed, because replicas never reach the end of a log that keeps growing.
  std::map<std::pair<int, uint64_t>, uint64_t> targets;
  for (; clock.Mono() < deadline; absl::SleepFor(kPollInterval)) {
    for (int node = 0; node < size(); ++node) {
      if (!parts_->Leads(node, /*index=*/0)) {
        std::erase_if(targets, [&](const auto& each) { return each.first.first == node; });
        continue;
      }
      const NodeStatus status = (*this)[node].status();
      const auto [target, is_new] =
          targets.try_emplace({node, status.role.epoch}, status.last_index);
      if (!is_new && parts_->Leads(node, target->second)) return parts_->master = node;
    }
  }
  std::string why = "no master after " + absl::FormatDuration(parts_->options.timeout);
  for (int node = 0; node < size(); ++node)
    absl::StrAppend(&why, "\nnode ", node, ": ",
                    parts_->at(node).latest->running() && !parts_->paused.contains(node)
                        ? (*this)[node].status().unavailable_reason
                        : "down or paused",
                    "\n", log(node));
  Throw(why);
}

void Group::Kill(int node) {
  Incarnation& victim = *parts_->at(node).latest;
  parts_->ApplyCuts(/*unplugged=*/node);
  parts_->at(node).clock->SetPaused(false);
  parts_->paused.erase(node);
  victim.Kill();
  parts_->ApplyCuts();  // Reconnect the node's machine, which now refuses connections.
}

void Group::Stop(int node) {
  Resume(node);
  parts_->at(node).latest->Stop();
}

void Group::Restart(int node) {
  Stop(node);
  parts_->Start(node);
  parts_->TellStart(node);
}

void Group::Partition(const std::vector<int>& nodes) {
  for (const int node : nodes) {
    parts_->at(node);  // Throws if there is no such node.
    for (int other = kClients; other < size(); ++other) {
      if (std::ranges::count(nodes, other) == 0) parts_->cuts.insert(std::minmax(node, other));
    }
  }
  parts_->ApplyCuts();
}

void Group::Cut(int node, int other) {
  if (&parts_->at(node) == &parts_->at(other)) return;
  parts_->cuts.insert(std::minmax(node, other));
  parts_->ApplyCuts();
}

void Group::Delay(int node, int other, Duration delay) {
  if (delay == internal::kNotADuration) Throw("delay is NaN");
  if (&parts_->at(node) == &parts_->at(other)) return;
  parts_->delays[std::minmax(node, other)] = delay;
  parts_->ApplyCuts();
}

void Group::Pause(int node) {
  TestClock& clock = *parts_->at(node).clock;
  parts_->paused.insert(node);
  parts_->ApplyCuts();
  clock.SetPaused(true);
}

void Group::Resume(int node) {
  parts_->at(node).clock->SetPaused(false);
  if (parts_->paused.erase(node) != 0) parts_->ApplyCuts();
}

void Group::MoveClock(int node, Duration by) {
  if (by == internal::kNotADuration) Throw("the clock cannot move by NaN");
  parts_->at(node).clock->Move(by);
}

void Group::Heal() {
  parts_->delays.clear();
  parts_->cuts.clear();
  parts_->ApplyCuts();
}

}  // namespace vigil::testing
