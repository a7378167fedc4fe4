#include "sentinel/witness/witness_core.h"

#include <algorithm>
#include <cassert>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sentinel/detection/topology.h"

namespace vigil::sentinel {

using replication::MemberView;
using replication::Role;

namespace {

// As in Redis, a replica is not promoted if it lost its link to the master long before the
// sentinels lost the master, because it lacks too many writes. The limit is this number times
// down_after.
constexpr int kOutdatedAfter = 10;

auto RankOfMaster(const MemberView& view) {
  return std::tuple(view.configuration.recovery, view.id && !IsProvisional(view), view.epoch);
}

auto RankOfSuccessor(const MemberView& view) {
  // Rank all nodes that still follow a master as if they had the same log index. Their real indexes
  // keep changing, so different witnesses would choose different nodes.
  const uint64_t index = view.linked ? UINT64_MAX : view.position.index;
  return std::tuple(view.configuration.recovery, !IsProvisional(view), view.position.epoch,
                    view.role == Role::kMaster, view.configuration.Find(view.id) != nullptr, index,
                    -view.priority, view.id);
}

}  // namespace

WitnessCore::WitnessCore(const Options& options, MonoTime now, absl::Duration outage)
    : options_(options),
      master_seen_at_(now + -outage),
      fast_pings_until_(now),
      now_(now),
      wake_(now) {
  assert(!options.join.empty());
  Handle(OptionsChanged{options});
}

std::vector<Ask> WitnessCore::Step(const Event& event, MonoTime now) {
  now_ = now;
  // If this process has stalled, restart the nodes' time-outs. The missing answers are then not the
  // nodes' fault.
  if (now - wake_ > options_.tilt_threshold()) {
    for (auto& [address, node] : list_.nodes()) {
      if (!node.detector.Down(wake_)) node.detector.Restart(now);
    }
  }
  std::visit([this](const auto& happened) { this->Handle(happened); }, event);
  Judge();
  return SendPings();
}

void WitnessCore::Handle(const Answered& answered) {
  if (!list_.nodes().contains(answered.from)) return;
  Watched& node = list_.nodes().at(answered.from);
  if (!node.IsUp(now_)) node.up_since = now_;
  node.detector.Answered(now_);
  if (answered.round < node.answered) return;
  const Pong& pong = std::get<Pong>(answered.answer);
  node.answered = answered.round;
  node.has_exited = false;
  const MemberView& view = node.view.emplace(pong.view);
  if (pong.link_down) {
    node.current_at = now_ + -*pong.link_down;
  } else if (view.role == Role::kMaster || (view.linked && view.formed)) {
    node.current_at = now_;
  }
  if (view.id == last_master_.id && view.role == Role::kMaster) master_seen_at_ = now_;
  // During a failover, poll a master very often. Poll other nodes less, so as not to slow the
  // election.
  if (now_ < fast_pings_until_)
    node.due =
        std::min(node.due, now_ + options_.ping_period() / (view.role == Role::kMaster ? 100 : 4));
  if (list_.OnAnswer(answered.from, now_)) {
    last_master_ = {};
    epoch_ = 0;
  }
  if (list_.nodes().contains(answered.from) && node.ours) epoch_ = std::max(epoch_, pong.epoch);
}

void WitnessCore::Handle(const AskFailed& failed) {
  if (!list_.nodes().contains(failed.to)) return;
  Watched& node = list_.nodes().at(failed.to);
  node.failure = failed.why;
  node.has_exited |= failed.is_vacant && failed.round > node.answered;
  if (failed.failure != Failure::kRefused) return node.detector.Failed();
  node.detector.Refused(failed.round, round_);
  if (node.detector.refused_once() && node.IsUp(now_))
    node.due = std::min(node.due, now_ + options_.refusal_retry());
}

void WitnessCore::Handle(const OptionsChanged& changed) {
  options_.down_after = changed.options.down_after;
  options_.failover_timeout = changed.options.failover_timeout;
  witness_vote_.quorum = changed.options.quorum;
  witness_vote_.valid_for = options_.opinion_validity();
  for (const std::string& address : changed.options.join) list_.Add(address, now_);
  for (auto& [address, node] : list_.nodes()) {
    node.detector.SetDownAfter(options_.down_after, now_);
    PingSoon(node);
  }
}

void WitnessCore::Handle(const FailoverAsked& asked) {
  if (asked.epoch != 0 && asked.epoch != last_master_.epoch.number) return;
  witness_vote_.ousted = last_master_.id ? last_master_.id : AbsentMaster();
  ousted_until_ = asked.deadline;
}

void WitnessCore::Handle(const PingsAsked&) {
  for (auto& [address, node] : list_.nodes()) PingSoon(node);
}

// --- Choosing the node to support

bool WitnessCore::IsMaster(const Watched& node) const {
  if (!node.ours || !node.IsUp(now_)) return false;
  const MemberView& view = *node.view;
  if (view.role != Role::kMaster || !view.healthy || view.id == witness_vote_.ousted) return false;
  if (view.id == last_master_.id) return true;
  // Accept a provisional master (one that promoted itself without an election) only if it has the
  // first address of Options::join, and this witness has seen no other master.
  if (IsProvisional(view))
    return !last_master_.id && &node == &list_.nodes().at(options_.join.front());
  return RankOfMaster(view) > RankOfMaster(last_master_);
}

const Watched* WitnessCore::ChooseMaster() const {
  // Find the established master: the one that this witness has supported for a while, and that
  // still answers. A master that was merely the first to answer a new witness does not qualify.
  const Watched* present = nullptr;
  for (const auto& [address, node] : list_.nodes()) {
    if (IsMaster(node) && node.view->id == last_master_.id && !IsProvisional(*node.view) &&
        now_ - node.detector.quiet_since() < options_.ping_timeout() &&
        now_ - master_since_ > options_.opinion_validity())
      present = &node;
  }
  const Watched* best = present;
  for (const auto& [address, node] : list_.nodes()) {
    if (!IsMaster(node)) continue;
    // Skip a master that has split off from the established master without a majority. Clients
    // write to the established master, so only a regular election may replace it.
    if (present != nullptr &&
        node.view->configuration.recovery != present->view->configuration.recovery)
      continue;
    if (best == nullptr || RankOfMaster(*node.view) > RankOfMaster(*best->view)) best = &node;
  }
  return best;
}

bool WitnessCore::IsPromotable(const Watched& node) const {
  if (!node.ours || !node.IsUp(now_)) return false;
  const MemberView& view = *node.view;
  // Exclude a node that is in the middle of a sync, or is joining and has not caught up yet. It has
  // only a part of the data.
  const bool has_data = view.exact && (view.formed || view.configuration.Names(view.id));
  return has_data && view.healthy && !view.old_copy && view.priority > 0 &&
         view.id != witness_vote_.ousted &&
         ((last_master_.id && view.position >= last_master_.position) ||
          master_seen_at_ - node.current_at <= kOutdatedAfter * options_.down_after);
}

// Returns the last master if neither that node nor its address answers. If this witness has seen no
// master, the member at the first address of Options::join counts as the last master.
NodeId WitnessCore::AbsentMaster() const {
  const std::string& address = last_master_.id ? last_master_.address : options_.join.front();
  const NodeId id = last_master_.id ? last_master_.id : list_.nodes().at(address).recorded.id;
  const auto answers = [&](const auto& each) {
    return each.second.IsUp(now_) && (each.first == address || each.second.view->id == id);
  };
  return std::ranges::any_of(list_.nodes(), answers) ? NodeId{} : id;
}

// Returns when Redis' sentinels would first consider `node` for a promotion. They attempt a
// failover down_after after the master's last answer, and then once in two failover_timeouts.
MonoTime WitnessCore::FirstAttemptWith(const Watched& node) const {
  const MonoTime first = master_seen_at_ + options_.down_after;
  if (node.up_since <= first) return first;
  return first + absl::Ceil(node.up_since - first, 2 * options_.failover_timeout);
}

NodeId WitnessCore::ChooseSuccessor() const {
  const Watched* best = nullptr;
  Position end = last_master_.position;
  for (const auto& [address, node] : list_.nodes()) {
    if (node.ours && node.view->announced.epoch == last_master_.epoch)
      end = std::max(end, node.view->announced);
    // Wait for a node that has not answered yet, because it may be the master.
    if (!node.view && !node.detector.Down(now_) && !last_master_.id && !witness_vote_.ousted)
      return {};
    if (IsPromotable(node) &&
        (best == nullptr || RankOfSuccessor(*node.view) > RankOfSuccessor(*best->view)))
      best = &node;
  }
  if (best == nullptr) return {};
  if (witness_vote_.ousted) return best->view->id;
  // If the best node lacks records that the last master had, support nobody for down_after. The
  // master may restart with those records in that time.
  const bool is_behind = best->view->position < end;
  if (is_behind && now_ - master_seen_at_ < options_.down_after) return {};
  // A node that returns later may be the first of several that an operator starts. Its takeover
  // would discard what the others have, so promote it no sooner than Redis would. The position of a
  // provisional master says nothing, because that node has begun an epoch of its own.
  const bool may_lack_writes = is_behind || !last_master_.id || IsProvisional(*best->view);
  const bool waits = list_.configuration().Is(replication::Mode::kAvailable) && may_lack_writes &&
                     AbsentMaster() && now_ < FirstAttemptWith(*best);
  return waits ? NodeId{} : best->view->id;
}

// Adds to the vote how much this witness knows about a master that it no longer supports.
void WitnessCore::ReportRefusals() {
  witness_vote_.refusing = witness_vote_.exited = {};
  if (witness_vote_.master) return;
  for (const auto& [address, node] : list_.nodes()) {
    if (!node.view || node.view->id != last_master_.id || node.IsUp(now_)) continue;
    if (now_ < node.detector.deadline() && list_.configuration().Is(replication::Mode::kAvailable))
      witness_vote_.refusing = last_master_.id;
    // An address from which the master has moved away is vacant, too.
    if (node.has_exited && address == last_master_.address) witness_vote_.exited = last_master_.id;
  }
}

void WitnessCore::Judge() {
  if (now_ >= ousted_until_) witness_vote_.ousted = {};
  const auto verdict = [this] {
    return std::tuple(witness_vote_.supported, witness_vote_.master.has_value(),
                      witness_vote_.refusing, witness_vote_.exited);
  };
  const auto before = verdict();
  if (const Watched* const master = ChooseMaster()) {
    if (master->view->id != last_master_.id) master_since_ = master_seen_at_ = now_;
    witness_vote_.master = last_master_ = *master->view;
    witness_vote_.supported = last_master_.id;
    witness_vote_.ousted = {};
    if (last_master_.commit > 0) fast_pings_until_ = now_;
  } else {
    if (witness_vote_.master) fast_pings_until_ = now_ + options_.ping_timeout();
    witness_vote_.master.reset();
    witness_vote_.supported = ChooseSuccessor();
  }
  ReportRefusals();
  if (before != verdict()) Handle(PingsAsked{});
}

// --- Pings

// Schedules the next ping for now, but at least 5 ms after the last one. Without that gap, each
// answer could trigger the next ping at once.
void WitnessCore::PingSoon(Watched& node) {
  if (node.due > now_) node.due = std::clamp(node.sent_at + absl::Milliseconds(5), now_, node.due);
}

std::vector<Ask> WitnessCore::SendPings() {
  std::vector<Ask> asks;
  wake_ = now_ + options_.ping_period();
  for (auto& [address, node] : list_.nodes()) {
    if (now_ >= node.due) {
      node.sent_at = now_;
      node.due = now_ + options_.ping_period();
      Ping ping{.opinion = {},
                .reported = epoch_,
                .claimed_by = list_.ClaimOn(node, witness_vote_.supported)};
      if (node.IsKnown()) ping.witness_vote = witness_vote_;
      if (node.ours) {
        ping.epoch = epoch_;
        ping.witness_vote->recovery = list_.configuration().recovery;
      }
      // Name the addressee, because another node may have the address by now.
      if (ping.witness_vote) ping.witness_vote->addressee = node.view->id;
      asks.push_back({address,
                      address,
                      ++round_,
                      {options_.group, options_.name, options_.id, ping},
                      options_.ping_timeout()});
    }
    wake_ = std::min(wake_, node.due);
    if (node.view && now_ < node.detector.deadline())
      wake_ = std::min(wake_, node.detector.deadline());
  }
  return asks;
}

WitnessReport WitnessCore::report() const {
  WitnessReport report{.epoch = last_master_.epoch.number};
  std::map<std::string, WitnessReport::Node> nodes;
  // Report the nodes that are up, and the master among them. A master that an operator wants
  // replaced is still reported, because it takes writes until it is replaced.
  for (const auto& [address, node] : list_.nodes()) {
    if (!node.ours || !node.IsUp(now_)) continue;
    const MemberView& view = *node.view;
    nodes[view.name] = {.name = view.name,
                        .address = view.address,
                        .kind = MemberKind::kNewcomer,
                        .promotable = IsPromotable(node)};
    // In a group of three or more, report an elected master only once it has committed in its
    // epoch. Until then it does not present itself as master to clients.
    const bool settled = view.commit > 0 || IsProvisional(view) || view.configuration.size() < 3;
    if (view.id == last_master_.id && view.role == Role::kMaster && view.healthy && !view.interim &&
        settled)
      report.master = view.name;
  }
  const replication::Configuration& members = list_.configuration();
  for (const replication::Member& member : members.everybody()) {
    const WitnessReport::Node silent{.name = member.name, .down = true};
    auto& node = nodes.try_emplace(member.name, silent).first->second;
    if (node.down) node.address = member.address;
    // Report a member that is up, but has lost data or has a failed disk, as a read replica.
    // SENTINEL CKQUORUM counts the reported members, and a failover could not count this one.
    const auto is_intact = [&](const auto& each) {
      const auto& view = each.second.view;
      return view && view->id == member.id && view->formed && view->healthy;
    };
    const bool votes = members.Find(member.id) != nullptr &&
                       (node.down || std::ranges::any_of(list_.nodes(), is_intact));
    node.kind = votes ? MemberKind::kMember : MemberKind::kReadReplica;
  }
  for (auto& [name, node] : nodes) report.nodes.push_back(std::move(node));
  return report;
}

std::string WitnessCore::Trouble(MonoTime now) const {
  std::string text;
  for (const auto& [address, node] : list_.nodes()) {
    if (node.IsUp(now)) return {};
    absl::StrAppend(&text, text.empty() ? "" : "; ", address, ": ", node.failure);
  }
  return text;
}

}  // namespace vigil::sentinel
