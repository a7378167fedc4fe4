#include "examples/three_node_demo/cluster.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "tests/support/process/child.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/mono_ns.h"

namespace vigil::demo {
namespace {

// There are thousands of reports a second, and drawing costs more than they do.
constexpr absl::Duration kDrawPeriod = absl::Milliseconds(100);

std::string StateText(const process::SupervisedNode& n) {
  if (n.child == nullptr) return "down";
  if (n.paused) return "paused";
  if (!n.opened) return "starting";
  if (n.state.master) return "accepts writes";
  if (n.state.master_name.empty()) return "no master";
  if (n.state.syncing) return "full sync";
  return n.state.linked ? "follows " + n.state.master_name : "not linked";
}

NodeRow RowOf(const process::SupervisedNode& n, const Member& member) {
  NodeRow row{.name = n.name, .role = "-", .state = StateText(n)};
  if (n.child == nullptr || !n.opened) return row;
  row.role = n.state.master ? "master" : "replica";
  row.epoch = n.state.epoch;
  row.index = n.state.last_index;
  row.lag = n.state.lag;
  if (n.paused) return row;
  row.reads_per_second = member.reads_per_second;
  row.writes_per_second = member.writes_per_second;
  return row;
}

}  // namespace

void Member::OnState(const process::NodeState& state) {
  if (state.linked && !state.syncing && state.lag == 0 && state.member)
    caught_up_epoch = state.epoch;
}

void Member::OnCounters(const Counters& counters, int64_t now_ns) {
  constexpr int64_t kSecond = 1'000'000'000;
  if (counters.get_ns_median > 0) get_ns_median = counters.get_ns_median;
  const int64_t elapsed = now_ns - second_began_ns;
  if (elapsed < kSecond) return;
  if (second_began_ns != 0) {
    const auto rate = [&](uint64_t count) {
      return count * kSecond / static_cast<uint64_t>(elapsed);
    };
    reads_per_second = rate(counters.reads - then.reads);
    writes_per_second = rate(counters.writes - then.writes);
  }
  second_began_ns = now_ns;
  then = counters;
}

Cluster::Cluster(process::EventLoop& loop, process::Network& network,
                 process::SupervisorOptions options, Screen& screen)
    : Supervisor(loop, network, std::move(options)), screen_(screen), members_(nodes().size()) {
  loop.SetTimer(kDrawPeriod, [this] { screen_.Nodes(Rows()); });
}

void Cluster::MarkFault(const std::vector<int>& victims) {
  std::set<Incarnation> stopped;
  for (const int node : victims) stopped.insert({node, at(node).incarnation});
  gaps_.OnFault(process::MonoNs(), std::move(stopped));
}

void Cluster::MarkFaultEnd() { gaps_.OnFaultEnd(process::MonoNs()); }

absl::Status Cluster::HandOver(int node) {
  members_[static_cast<size_t>(node)].handed_over.reset();
  return Send(node, demo::HandOver{});
}

absl::Status Cluster::LoadInput(int node) {
  Member& m = members_[static_cast<size_t>(node)];
  m.loaded.reset();
  m.load_failed.reset();
  return Send(node, Load{});
}

bool Cluster::InSync() const {
  const std::optional<int> leading = master();
  if (!leading) return false;
  const uint64_t epoch = at(*leading).state.epoch;
  for (int node = 0; node < size(); ++node) {
    if (!at(node).responsive() || at(node).state.epoch != epoch) return false;
    if (node != *leading && member(node).caught_up_epoch != epoch) return false;
  }
  return true;
}

bool Cluster::Converged() const {
  return InSync() && std::ranges::all_of(nodes(), [&](const auto& n) {
           return n.halted && n.state.last_index == at(0).state.last_index;
         });
}

std::vector<NodeRow> Cluster::Rows() const {
  std::vector<NodeRow> rows;
  for (int node = 0; node < size(); ++node) rows.push_back(RowOf(at(node), member(node)));
  return rows;
}

// ---- reports ----------------------------------------------------------------

void Cluster::OnStart(int node) {
  // Keep the last read latency that this node had time to measure.
  members_[static_cast<size_t>(node)] = {.get_ns_median = member(node).get_ns_median};
}

void Cluster::OnState(int node, const process::NodeState&) {
  const process::NodeState& state = at(node).state;
  members_[static_cast<size_t>(node)].OnState(state);
  if (state.master) OnMaster(state.epoch);
  if (state.health.empty()) return;
  loop().Fail(absl::InternalError(absl::StrCat("node ", at(node).name, ": ", state.health)));
}

absl::Status Cluster::OnReport(int node, std::string_view line) {
  Member& m = members_[static_cast<size_t>(node)];
  const std::string& name = at(node).name;
  return process::Dispatch(
      line, [&](const WriteTried& r) { ledger_.Tried(r.key, r.value); },
      [&](const WriteAcknowledged& r) {
        ledger_.Acknowledged(r.key);
        gaps_.OnAcknowledged({node, at(node).incarnation}, r.mono_ns);
      },
      [&](const WriteRefused& r) { ledger_.Refused(r.key); },
      [&](const Counters& r) { m.OnCounters(r, process::MonoNs()); },
      [&](const CacheServed& r) { cache_.Add(r); }, [&](const Loaded& r) { m.loaded = r; },
      [&](const LoadFailed& r) { m.load_failed = r; },
      [&](const HandedOver& r) { m.handed_over = r; },
      [&](const RoleChanged& r) {
        screen_.Event(absl::StrFormat("%s  is %s of epoch %d: %s", name,
                                      r.master ? "master" : "replica", r.epoch, r.reason));
        if (r.master) OnMaster(r.epoch);
      },
      [&](const Explained& r) {
        if (r.epoch <= explained_epoch_) return;  // by another node
        explained_epoch_ = r.epoch;
        for (const auto text : absl::StrSplit(r.text, '\n', absl::SkipEmpty()))
          screen_.Event(absl::StrCat("   ", text));
      },
      [&](const SentinelEvent& r) {
        screen_.Event(absl::StrCat(name, "  ", r.name, " ", r.text));
      });
}

void Cluster::OnExit(int node) {
  process::Child& child = *at(node).child;
  screen_.Event(absl::StrCat(at(node).name, "  process ", child.pid(), " ", child.Reap()));
}

void Cluster::OnMaster(uint64_t epoch) {
  if (epoch <= highest_master_epoch_) return;
  highest_master_epoch_ = epoch;
  ++promotions_;
}

}  // namespace vigil::demo
