#include "tests/simulation/cache_nodes/fleet.h"

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"

namespace vigil::simulation {

Fleet::Fleet(World& world, Calls& calls, ForwardCalls& forward_calls)
    : world_(world), calls_(calls) {
  for (int i = 0; i < Network::kMachinesMax; ++i) {
    machines_.emplace_back(world, calls, forward_calls, replication::Configuration{}, i, "");
    world.network.Unplug(i);
  }
}

Fleet::~Fleet() {
  while (!living_.empty()) living_.back()->Kill();
  world_.scheduler.RunUntil(world_.scheduler.now(), [] { return false; });
  world_.scheduler.Clear();
}

void Fleet::Fail(const std::string& what) {
  if (!violation_.empty()) return;
  violation_ = "cache nodes: " + what;
  world_.trace.Say("*", "VIOLATION " + what);
}

// --- Pods

bool Fleet::IsFree(int machine) const {
  return std::ranges::count(living_, machine, &Pod::machine) == 0;
}

Pod* Fleet::Start() {
  if (living_.size() == machines_.size()) return nullptr;
  size_t machine = reuses_addresses_ ? 0 : pods_.size() % machines_.size();
  while (!IsFree(static_cast<int>(machine))) machine = (machine + 1) % machines_.size();
  Process& node = machines_[machine];
  world_.faults["reused_address"] += node.starts() > 0;
  world_.network.PlugIn(node.machine());
  Pod& pod = pods_.emplace_back(world_, calls_, node, static_cast<Observer&>(*this));
  world_.Fault("start", node.name());
  living_.push_back(&pod);
  records_[&pod] = {.started_at = world_.scheduler.now()};
  clients_.Start(pod);
  return &pod;
}

std::vector<Pod*> Fleet::Running() const {
  std::vector<Pod*> running = living_;
  std::erase_if(running, [](const Pod* pod) { return pod->closing(); });
  return running;
}

// The address of a pod refuses connections for a while, and may then fall silent.
void Fleet::OnEnded(Pod& pod) {
  std::erase(living_, &pod);
  records_[&pod].ended_at = world_.scheduler.now();
  world_.faults["restart"] += pod.formation().counters().restarts;
  world_.faults["merge"] += pod.formation().counters().merges;
  if (world_.random.Uniform(3) == 0) return;
  world_.scheduler.After(world_.random.Between({}, absl::Seconds(1)), [this, &pod] {
    if (IsFree(pod.machine())) world_.network.Unplug(pod.machine());
  });
}

// --- The name

PeerListing Fleet::List(const Pod& pod) {
  const MonoTime now = world_.scheduler.now();
  // As in PeerNames, the first call only begins the look-up.
  if (!std::exchange(records_[&pod].has_resolved, true))
    return {.failures = {"the name server has not answered yet"}, .is_resolving = true};
  std::set<int> listed = names.stale;
  for (const Pod& each : pods_) {
    const Record& record = records_[&each];
    if (record.started_at + names.lag <= now && now + -names.lag < record.ended_at)
      listed.insert(each.machine());
  }
  std::erase_if(listed, [&](int machine) {
    return names.hidden.contains(machine) != names.hidden.contains(pod.machine()) ||
           names.omitted.contains({pod.machine(), machine});
  });
  if (listed.empty() || names.failing.contains(pod.machine()))
    return {.failures = {"the name does not resolve"}};
  for (const Pod* other : living_) {
    if (other != &pod && !listed.contains(other->machine())) records_[&pod].misled_at = now;
  }
  PeerListing listing{.own = listed.erase(pod.machine())};
  for (const int machine : listed) listing.others.insert(world_.network.AddressOf(machine));
  return listing;
}

// --- Second groups

void Fleet::BeforeAction(Pod& pod, const Formation::Action& action) {
  clients_.BeforeAction(pod, action);
  const auto* replace = std::get_if<Formation::ReplaceNode>(&action);
  if (replace == nullptr || !replace->founds) return;
  NoteCuts();
  // Another pod may be founding at this moment, and has opened its new node by then.
  world_.scheduler.After(Formation::kTick / 2, [this, &pod] { CheckFounding(pod); });
}

void Fleet::Reject(int a, int b) {
  for (const auto& link : {std::pair(a, b), std::pair(b, a)}) {
    if (!world_.network.Rejects(link.first, link.second))
      rejected_since_[link] = world_.scheduler.now();
  }
  world_.network.Reject(a, b);
}

// An address may have refused before the firewall did, if it was listed without a pod.
bool Fleet::HasLongRefused(int from, int to) const {
  const auto since = rejected_since_.find({from, to});
  if (since == rejected_since_.end() || !world_.network.Rejects(from, to)) return false;
  return names.stale.contains(to) ||
         world_.scheduler.now() - since->second + names.lag >= kRefusalsTolerated;
}

void Fleet::NoteCuts() {
  const Network& network = world_.network;
  for (const Pod* pod : living_) {
    for (const Pod* other : living_) {
      const int a = pod->machine(), b = other->machine();
      if (HasLongRefused(a, b)) records_[pod].misled_at = world_.scheduler.now();
      if (pod->paused() || other->paused() || !network.Reaches(a, b) || !network.Reaches(b, a))
        records_[pod].cut_at[other] = world_.scheduler.now();
    }
  }
}

void Fleet::CheckFounding(const Pod& founder) {
  world_.Fault("founding", founder.node().name());
  NoteCuts();
  // A founder acts on one survey, and the answers in it rest on the previous surveys of its peers.
  const auto is_recent = [&](MonoTime at) {
    return at != MonoTime{} && world_.scheduler.now() - at <= 2 * Formation::kVoteValidity;
  };
  const auto pod_of = [&](const replication::Member& member) -> const Pod* {
    for (const Pod* pod : living_) {
      if (pod->has_node() && pod->node().name() == member.name) return pod;
    }
    return nullptr;
  };
  std::vector<const Pod*> pods(living_.begin(), living_.end());
  if (!founder.alive()) pods.push_back(&founder);  // It was closing, and has ended meanwhile.
  for (const Pod* other : living_) {
    if (other == &founder || !other->has_node()) continue;
    const replication::Configuration& voters = other->node().member().core().configuration();
    if (!IsMajority(voters, [&](const auto& voter) { return pod_of(voter) != nullptr; })) continue;
    int cut_off = 0, replicas = 0;
    bool is_misled = false;
    for (const Pod* pod : pods) {
      Record& record = records_[pod];
      is_misled |= is_recent(record.misled_at);
      ++replicas;
      cut_off += !IsMajority(voters, [&](const auto& voter) {
        return pod_of(voter) != nullptr && !is_recent(record.cut_at[pod_of(voter)]);
      });
    }
    if (is_misled || 2 * cut_off > replicas) continue;
    return Fail(absl::StrCat(founder.node().name(), " founds a second group beside that of ",
                             other->node().name(), ", from which only ", cut_off, " of ", replicas,
                             " replicas are cut off"));
  }
}

}  // namespace vigil::simulation
