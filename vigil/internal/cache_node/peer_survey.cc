#include "vigil/internal/cache_node/peer_survey.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replication/dns/address.h"

namespace vigil {
namespace {

constexpr char kAdviceOnSilence[] =
    ". Start or reconnect the replicas at those addresses. If they are gone for good, take them "
    "out of the option peers or its name; on Kubernetes, delete their pods by force. With the "
    "option registry in place of peers, a group is founded without them";

// Returns a number that identifies a node, whether or not the node is a candidate.
uint64_t NodeBehind(uint64_t id) { return id | PeerNote::kNoCandidate; }
bool IsCandidateId(uint64_t id) { return id < PeerNote::kNoCandidate; }

}  // namespace

// The sender is not the name of any node, so the probe does not affect the receiver's sentinel.
sentinel::Question PeerSurvey::Probe(const std::string& group) {
  return {.group = group, .from = "_survey_", .body = sentinel::Ping{}, .caches_only = true};
}

PeerSurvey::PeerSurvey(uint64_t id, PeerListing listing, MonoTime now)
    : id_(id),
      own_(listing.own),
      began_(now),
      has_unresolved_(!listing.failures.empty()),
      is_outdated_(listing.is_outdated),
      awaited_(std::move(listing.others)),
      failures_(std::move(listing.failures)) {}

void PeerSurvey::OnProbed(const std::string& address, const sentinel::AskResult& result) {
  if (!awaited_.contains(address)) return;
  const auto* pong = result.answer.ok() ? std::get_if<sentinel::Pong>(&*result.answer) : nullptr;
  if (const auto note = pong ? PeerNote::Decode(pong->note) : std::nullopt) {
    // A load balancer may lead a probe back to this node. That does not make the node listed.
    if (NodeBehind(note->id) != NodeBehind(id_)) answers_[address] = {*note, pong->view.address};
  } else if (result.no_listener) {
    if (!replication::IsLocalOnly(address)) {
      failures_.push_back(address + ": it refuses connections");
      ++refusing_;
    }
  } else {
    if (result.failure == sentinel::Failure::kRefused) closing_.insert(address);
    failures_.push_back(absl::StrCat(
        address, ": ", result.answer.ok() ? "not a CacheNode" : result.answer.status().message()));
  }
  awaited_.erase(address);
}

std::set<std::string> PeerSurvey::Hearsay() const {
  std::set<std::string> addresses;
  for (const auto& [address, answer] : answers_)
    addresses.insert(answer.note.listed.begin(), answer.note.listed.end());
  return addresses;
}

size_t PeerSurvey::CountSilent() const { return awaited_.size() + failures_.size(); }

Lineage PeerSurvey::LowestLineage() const {
  Lineage lowest;
  for (const auto& [address, answer] : answers_) {
    const Lineage lineage = answer.note.lineage;
    if (lineage && (!lowest || lineage < lowest)) lowest = lineage;
  }
  return lowest;
}

PeerSurvey::Tally PeerSurvey::Count(absl::FunctionRef<bool(uint64_t vote)> is_in_favor) const {
  std::set<uint64_t> in_favor = {NodeBehind(id_)};
  std::set<uint64_t> against;
  for (const auto& [address, answer] : answers_)
    (is_in_favor(answer.note.vote) ? in_favor : against).insert(NodeBehind(answer.note.id));
  return {in_favor.size(), against.size()};
}

bool PeerSurvey::ReachesMajority() const {
  return own_ > 0 && Count([](uint64_t) { return true; }).in_favor > CountSilent();
}

bool PeerSurvey::IsPassedOver() const {
  const Tally best = Count([&](uint64_t vote) { return vote <= id_; });
  return best.in_favor <= best.against + CountSilent();
}

uint64_t PeerSurvey::Candidate(bool is_candidate) const {
  uint64_t lowest = is_candidate ? id_ : 0;
  for (const auto& [address, answer] : answers_) {
    if (answer.note.has_group) return 0;
    if (!IsCandidateId(answer.note.id)) continue;
    if (lowest == 0 || answer.note.id < lowest) lowest = answer.note.id;
  }
  return lowest;
}

std::map<std::string, std::string> PeerSurvey::NodesOf(Lineage lineage) const {
  std::map<std::string, std::string> nodes;
  for (const auto& [address, answer] : answers_) {
    if (answer.note.lineage == lineage) nodes[address] = answer.advertised;
  }
  return nodes;
}

std::vector<std::string> PeerSurvey::SeedsOf(Lineage lineage) const {
  // One seed that answers is enough. Every node pings all its seeds while there is no master.
  constexpr size_t kSeedsMax = 4;
  std::vector<std::string> seeds;
  for (const auto& [listed, advertised] : NodesOf(lineage)) {
    if (seeds.size() < kSeedsMax) seeds.push_back(listed);
  }
  return seeds;
}

// --- Rule 2

bool PeerSurvey::FindsMajorityWithoutGroup() const {
  std::set<uint64_t> without_group = {NodeBehind(id_)};
  size_t others = CountSilent();
  for (const auto& [address, answer] : answers_) {
    others += answer.note.has_group;
    if (!answer.note.has_group) without_group.insert(NodeBehind(answer.note.id));
  }
  return own_ > 0 && without_group.size() > others;
}

bool PeerSurvey::HasRefusedPeer() const {
  return std::ranges::any_of(answers_,
                             [](const auto& each) { return each.second.note.is_refused; });
}

std::string PeerSurvey::DescribeSilent() const {
  constexpr size_t kNamedMax = 8;  // This keeps a line of the log readable.
  std::vector<std::string> reasons = failures_;
  for (const std::string& address : awaited_) reasons.push_back(address + ": no answer");
  std::ranges::sort(reasons);
  if (reasons.size() > kNamedMax) {
    reasons.resize(kNamedMax);
    reasons.push_back(absl::StrCat("and ", CountSilent() - kNamedMax, " more"));
  }
  return absl::StrCat(CountSilent(), " of ", own_ + answers_.size() + CountSilent(),
                      " addresses are silent (", absl::StrJoin(reasons, "; "), ")");
}

std::string PeerSurvey::ObstacleToFounding(absl::Duration wait) const {
  if (own_ == 0 && has_unresolved_) return failures_.front();
  const std::string silence = AllAnswer() ? "" : ": " + DescribeSilent();
  if (own_ == 0) {
    return absl::StrCat("no peer offers a group", silence,
                        ", and the option peers does not list this node. The name must list the "
                        "replicas themselves, as a headless service does, and not a load balancer. "
                        "The option registry needs no name");
  }
  if (!ReachesMajority())
    return absl::StrCat("too few peers answer to found one", silence, kAdviceOnSilence);
  for (const auto& [address, answer] : answers_) {
    if (answer.note.has_group) return address + " is still in a group that has no quorum";
  }
  if (wait > absl::ZeroDuration()) {
    return absl::StrCat("a silent peer may have one, so this node waits another ",
                        absl::FormatDuration(absl::Ceil(wait, absl::Seconds(1))),
                        " before it founds one, unless all answer", silence, kAdviceOnSilence);
  }
  for (const auto& [address, answer] : answers_) {
    if (answer.note.id < id_) return "it waits for " + address + " to found or join one";
  }
  const auto [voters, others] = Count([&](uint64_t vote) { return vote == id_; });
  if (voters > others + CountSilent()) return {};
  return absl::StrCat("it needs more votes to found one, and has ", voters, " of ",
                      voters + others + CountSilent(), silence);
}

// --- Rule 3

// The peer has answered after `began_`, so the copy of a lease never outlasts the original.
GroupLease PeerSurvey::LeaseOf(Lineage lineage) const {
  GroupLease lease;
  for (const auto& [address, answer] : answers_) {
    if (lineage && answer.note.member_of == lineage)
      lease.Extend({began_ + answer.note.short_lease, began_ + answer.note.long_lease});
  }
  return lease;
}

GroupLease PeerSurvey::Renewal(Lineage lineage, size_t followers, size_t closed) const {
  const size_t listed = own_ + followers + answers_.size() + CountSilent();
  size_t strangers = CountSilent();
  for (const auto& [address, answer] : answers_) {
    const PeerNote& note = answer.note;
    strangers += !note.has_group || (note.member_of && note.member_of != lineage);
  }
  GroupLease lease = GroupLease::From(began_);
  const size_t refusing = refusing_ + closed;
  if (2 * (strangers - refusing) > listed) lease.short_end = {};
  if (2 * strangers > listed) lease.long_end = {};
  if (MayMissReplacements()) {
    if (CountSilent() > refusing) lease.short_end = {};
    lease.long_end = {};
  }
  return lease;
}

// --- With a registry

RegistryLease PeerSurvey::RegistryLeaseOf(Lineage lineage) const {
  RegistryLease lease{.lineage = lineage};
  for (const auto& [address, answer] : answers_) {
    const PeerNote& note = answer.note;
    if (!lineage || note.member_of != lineage || !note.registry) continue;
    // The end of an expired lease must not move, because max_staleness counts from there.
    if (note.registry->first > absl::ZeroDuration())
      lease.end = std::max(lease.end, began_ + note.registry->first);
    lease.sequence = std::max(lease.sequence, note.registry->second);
  }
  return lease;
}

bool PeerSurvey::LacksRegistry(const std::string& address) const {
  const auto answer = answers_.find(address);
  return answer != answers_.end() && !answer->second.note.registry;
}

}  // namespace vigil
