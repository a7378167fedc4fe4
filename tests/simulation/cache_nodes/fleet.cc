#include "tests/simulation/cache_nodes/fleet.h"

#include <algorithm>
#include <vector>

#include "engine/base/random.h"

namespace vigil::simulation {

Fleet::Fleet(World& world, Calls& calls, ForwardCalls& forward_calls)
    : registry(world), staging(world), world_(world), calls_(calls) {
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

bool Fleet::IsStillListed(int machine) const {
  return std::ranges::any_of(pods_, [&](const Pod& pod) {
    return pod.machine() == machine &&
           world_.scheduler.now() + -names.lag < records_.at(&pod).ended_at;
  });
}

Pod* Fleet::Start() {
  if (living_.size() == machines_.size()) return nullptr;
  size_t machine = reuses_addresses_ ? 0 : pods_.size() % machines_.size();
  // As a network plug-in does, let an address cool down if another one is free.
  for (size_t n = machines_.size(); n > 0 && IsStillListed(static_cast<int>(machine)); --n)
    machine = (machine + 1) % machines_.size();
  while (!IsFree(static_cast<int>(machine))) machine = (machine + 1) % machines_.size();
  Process& node = machines_[machine];
  world_.faults["reused_address"] += node.starts() > 0;
  world_.network.PlugIn(node.machine());
  Pod& pod = pods_.emplace_back(world_, calls_, node, static_cast<Observer&>(*this), discovery);
  world_.Fault("start", node.name());
  living_.push_back(&pod);
  records_[&pod] = {.started_at = world_.scheduler.now(), .salt = world_.random.Next()};
  clients_.Start(pod);
  state_.Start(pod);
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

absl::Duration Fleet::LagOf(int machine) const {
  if (names.prompt.contains(machine) || names.lag == absl::ZeroDuration()) return {};
  if (!names.caching.contains(machine)) return names.lag;
  return (world_.scheduler.now() - MonoTime{}) % names.lag;
}

std::set<int> Fleet::Answer(const Pod& pod) const {
  if (names.failing.contains(pod.machine()) || names.cut_off.contains(pod.machine())) return {};
  const absl::Duration lag = LagOf(pod.machine());
  const MonoTime now = world_.scheduler.now();
  std::set<int> listed = names.stale;
  for (const Pod& each : pods_) {
    const Record& record = records_.at(&each);
    if (record.started_at + lag <= now && now + -lag < record.ended_at)
      listed.insert(each.machine());
  }
  std::erase_if(listed, [&](int machine) {
    return names.hidden.contains(machine) != names.hidden.contains(pod.machine()) ||
           names.omitted.contains({pod.machine(), machine});
  });
  for (Random random(records_.at(&pod).salt); names.cap > 0 && listed.size() > names.cap;)
    listed.erase(static_cast<int>(random.Uniform(Network::kMachinesMax)));
  return listed;
}

// As PeerNames::List.
PeerListing Fleet::List(const Pod& pod, const PeerQuery& query) {
  Record& record = records_[&pod];
  if (!std::exchange(record.has_resolved, true))
    return {.failures = {"the name server has not answered yet"}, .is_resolving = true};
  const Network& network = world_.network;
  std::set<int> listed = Answer(pod);
  PeerListing listing{.answer_has_own = listed.contains(pod.machine())};
  for (const int machine : listed) listing.answer.insert(network.AddressOf(machine));
  if (!listed.empty()) record.last_answer = listed;
  if (query.keeps_last_answers) listed = record.last_answer;
  listing.is_outdated = listing.answer.empty() && !listed.empty();
  if (listed.empty()) listing.failures = {"the name does not resolve"};
  if (!listed.empty() && Misleads(pod, listed)) clients_.OnMisled();
  for (const std::string& address : query.more) {
    const int machine = network.MachineAt(address);
    if (listed.insert(machine).second && IsFree(machine) && !names.stale.contains(machine))
      unlisted_asked_at_ = world_.scheduler.now();
  }
  listing.own = listed.erase(pod.machine());
  for (const int machine : listed) listing.others.insert(network.AddressOf(machine));
  return listing;
}

// Only a founder and a master judge by their list.
bool Fleet::Misleads(const Pod& pod, const std::set<int>& answer) const {
  if (names.cut_off.contains(pod.machine())) return false;
  const bool has_group = pod.formation().note(pod.clock().Mono()).has_group;
  if (has_group && !pod.node().member().core().is_master()) return false;
  MonoTime due = world_.scheduler.now() + -names.lag;
  if (!has_group && answer.contains(pod.machine()))
    due = std::max(due, records_.at(&pod).started_at);
  return std::ranges::any_of(living_, [&](const Pod* other) {
    return other != &pod && records_.at(other).started_at <= due &&
           !answer.contains(other->machine());
  });
}

absl::Duration Fleet::FoundingDelay() const {
  absl::Duration delay;
  for (const int machine : names.stale) {
    if (!IsFree(machine)) continue;
    const bool refuses = !world_.network.IsUnplugged(machine);
    delay = std::max(delay, absl::Minutes(refuses ? 11 : 2));
  }
  return delay;
}

}  // namespace vigil::simulation
