#include "vigil/internal/cache_node/peer_survey.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "replication/dns/address.h"

namespace vigil {
namespace {

constexpr char kPeerNotePrefix[] = "cache-node";

// Returns a number that identifies a node, whether or not the node is a candidate.
uint64_t NodeBehind(uint64_t id) { return id | PeerNote::kNoCandidate; }
bool IsCandidateId(uint64_t id) { return id < PeerNote::kNoCandidate; }

}  // namespace

std::string PeerNote::Encode() const {
  return absl::StrCat(kPeerNotePrefix, " ", id, has_group ? " 1 " : " 0 ", lineage.value, " ",
                      vote);
}

std::optional<PeerNote> PeerNote::Decode(const std::string& text) {
  const std::vector<std::string> words = absl::StrSplit(text, ' ');
  PeerNote note;
  if (words.size() < 5 || words[0] != kPeerNotePrefix || !absl::SimpleAtoi(words[1], &note.id) ||
      !absl::SimpleAtob(words[2], &note.has_group) ||
      !absl::SimpleAtoi(words[3], &note.lineage.value) || !absl::SimpleAtoi(words[4], &note.vote))
    return std::nullopt;
  return note;
}

// The sender is not the name of any node, so the probe does not affect the receiver's sentinel.
sentinel::Question PeerSurvey::Probe(const std::string& group) {
  return {.group = group, .from = "_survey_", .body = sentinel::Ping{}, .caches_only = true};
}

PeerSurvey::PeerSurvey(uint64_t id, PeerListing listing, Refusals earlier, MonoTime now)
    : id_(id),
      own_(listing.own),
      deadline_(now + kProbeTimeout),
      has_unresolved_(!listing.failures.empty()),
      earlier_(std::move(earlier)),
      awaited_(std::move(listing.others)),
      failures_(std::move(listing.failures)) {}

void PeerSurvey::OnProbed(const std::string& address, const sentinel::AskResult& result) {
  if (!awaited_.contains(address)) return;
  const auto* pong = result.answer.ok() ? std::get_if<sentinel::Pong>(&*result.answer) : nullptr;
  if (const auto note = pong ? PeerNote::Decode(pong->note) : std::nullopt) {
    // A load balancer may lead a probe back to this node. That does not make the node listed.
    if (NodeBehind(note->id) != NodeBehind(id_)) answers_[address] = {*note, pong->view.address};
  } else if (result.no_listener) {
    refusing_.insert(address);
    const bool is_vacant = earlier_[address] >= kVacantAfter || replication::IsLocalOnly(address);
    if (!is_vacant) {
      failures_.push_back(absl::StrCat(address, ": it has refused connections for less than ",
                                       absl::FormatDuration(kVacantAfter)));
    }
  } else {
    failures_.push_back(absl::StrCat(
        address, ": ", result.answer.ok() ? "not a CacheNode" : result.answer.status().message()));
  }
  awaited_.erase(address);
}

PeerSurvey::Refusals PeerSurvey::ContinuedRefusals(const Refusals& so_far) const {
  Refusals continued;
  for (const std::string& address : refusing_)
    continued[address] = so_far.contains(address) ? so_far.at(address) : absl::ZeroDuration();
  return continued;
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
  const Tally best = Count([&](uint64_t vote) { return vote <= id_ || !IsCandidateId(vote); });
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

std::string PeerSurvey::SilentExample() const {
  if (!failures_.empty()) return failures_.front();
  return awaited_.empty() ? "" : *awaited_.begin() + ": no answer";
}

std::string PeerSurvey::ObstacleToFounding() const {
  if (own_ == 0 && has_unresolved_) return failures_.front();
  const std::string example = CountSilent() > 0 ? " (" + SilentExample() + ")" : "";
  if (own_ == 0) {
    return absl::StrCat("no peer offers a group", example,
                        ", and the option peers does not list this node. The name must list the "
                        "replicas themselves, as a headless service does, and not a load balancer");
  }
  const auto [voters, others] = Count([&](uint64_t vote) { return vote == id_; });
  const size_t silent = CountSilent();
  if (voters + others <= silent) {
    return absl::StrCat("too few peers answer to found one: ", silent, " of ",
                        own_ + answers_.size() + silent, " addresses are silent", example);
  }
  for (const auto& [address, answer] : answers_) {
    if (answer.note.has_group) return address + " is still in a group that has no quorum";
    if (answer.note.id < id_) return "it waits for " + address + " to found or join one";
  }
  if (voters > others + silent) return {};
  return absl::StrCat("it needs more votes to found one, and has ", voters, " of ",
                      voters + others + silent, example);
}

}  // namespace vigil
