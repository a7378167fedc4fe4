#include "sentinel/detection/master_health.h"

#include <algorithm>

namespace vigil::sentinel {
namespace {

// Returns true if `master` is known to have records on its disk that no reachable member has.
bool HasMoreOnDisk(const Instance& master, const Topology& topology) {
  Position held, announced;
  for (const Instance& node : topology.instances()) {
    if (!node.reachable()) continue;
    if (topology.Counts(node)) held = std::max(held, node.view->position);
    if (node.view->announced.epoch == topology.newest_epoch())
      announced = std::max(announced, node.view->announced);
  }
  return master.view && !master.view->memory_only && held < announced;
}

}  // namespace

void MasterHealth::Update(const Topology& topology, bool trusted, MonoTime now, bool ousted) {
  deadline_ = MonoTime::InfiniteFuture();
  const bool same = about_ == topology.newest_epoch();
  about_ = topology.newest_epoch();
  if (topology.StandingMaster() != nullptr) {
    absent_since_.reset();
  } else if (!absent_since_.has_value() || !trusted || !same) {
    absent_since_ = now;
  }
  const Instance* const last = topology.Find(topology.newest_master());
  awaits_return_ = absent_since_ && !down() && !ousted && last != nullptr && last->sdown &&
                   now < last->detector.deadline() && last->detector.refused_twice() &&
                   HasMoreOnDisk(*last, topology);
  if (awaits_return_) deadline_ = last->detector.deadline();
  if (!absent_since_.has_value() || !trusted || awaits_return_) {
    why_.clear();
  } else if (!down() || !same) {
    why_ = WhyDown(topology, now);
  }  // A master that is already down stays down, until there is a working master or a newer epoch.
  agreeing_ = CountAgreeing(topology, now);
  odown_ = down() && agreeing_ >= topology.quorum();
}

std::string MasterHealth::WhyDown(const Topology& topology, MonoTime now) {
  const Instance* last = topology.Find(topology.newest_master());
  if (last != nullptr && last->sdown) return "it does not answer";
  if (now >= *absent_since_ + options_.down_after) {
    return "the last election has not produced a master";
  }
  deadline_ = *absent_since_ + options_.down_after;
  const bool all_spoke = std::ranges::all_of(topology.instances(), [&](const Instance& instance) {
    return instance.own || instance.sdown || !topology.IsNamed(instance) ||
           (instance.view.has_value() && instance.heard_at >= *absent_since_);
  });
  if (!all_spoke || topology.PromiseIsUnused()) return "";
  return topology.newest_epoch() ? "it is no longer master" : "no master yet";
}

int MasterHealth::CountAgreeing(const Topology& topology, MonoTime now) {
  if (!down()) return 0;
  int agreeing = 1;
  for (const Instance& peer : topology.instances()) {
    if (peer.own || !peer.opinion.has_value() || !topology.Counts(peer)) continue;
    const MonoTime until = peer.opinion_at + options_.opinion_validity();
    // Ignore an opinion that has expired, or that is about an older master.
    const bool agrees =
        peer.opinion->master_down && now < until && peer.opinion->epoch >= topology.newest_epoch();
    if (!agrees) continue;
    ++agreeing;
    deadline_ = std::min(deadline_, until);
  }
  return agreeing;
}

}  // namespace vigil::sentinel
