#include "vigil/internal/cache_node/formation.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

constexpr absl::Duration kSearchPeriod = absl::Milliseconds(300);
constexpr absl::Duration kSettledSurveyPeriod = absl::Seconds(2);
// Each node asks all others, so the probes of a fleet grow with the square of its size. A node
// therefore takes this much time for each listed address, within the two periods above.
constexpr absl::Duration kSearchTimePerAddress = absl::Milliseconds(30);
// Once an answer has arrived after its survey, a node backs off to this pace until it has a group.
// The probes of a large fleet could otherwise take all the CPU that the founder and joiners need.
constexpr absl::Duration kBackedOffTimePerAddress = absl::Milliseconds(80);
// One lost survey must not exceed FoundingWait::kGapMax.
constexpr absl::Duration kBackedOffPeriodMax = absl::Seconds(4);
// A quorum confirms each node once a second.
constexpr absl::Duration kQuorumValidity = absl::Seconds(2);
// A node that joins a group without a quorum loses kOutageMax, so an invitation expires sooner.
constexpr absl::Duration kInvitationValidity = absl::Milliseconds(1500);
// A peer needs up to two surveys to see a new candidate, and the candidate two more to see that. If
// the candidate gave up sooner, it and the next one could keep yielding to each other.
constexpr absl::Duration kPassedOverMax = absl::Seconds(5);
// The waits of the founders end at different times, and each new candidate makes the votes change.
// So a node stands this long before its wait ends, and the votes have settled by then.
constexpr absl::Duration kVotingTime = absl::Seconds(15);
// An ordinary start takes less time than the first warning waits.
constexpr absl::Duration kFirstWarningAfter = absl::Seconds(5);
constexpr absl::Duration kWarningPeriod = absl::Minutes(1);
// A longer gap between two ticks means that the process was paused.
constexpr absl::Duration kTickGapMax = absl::Seconds(1);
// A replica asks its master for the lease when its own copy is this old.
constexpr absl::Duration kLeaseCopyPeriod = absl::Seconds(5);

}  // namespace

InnerNodeFacts InnerNodeFacts::Of(const replication::ReplicatorStatus& status,
                                  MonoTime confirmed_at, bool reaches_quorum) {
  const replication::MemberView& view = status.view;
  InnerNodeFacts facts{.is_open = true,
                       .lineage = view.lineage,
                       .epoch = view.epoch,
                       .is_master = status.settled_master};
  if (!view.healthy) return facts;
  const bool has_stream = view.linked || status.syncing;
  facts.follows_quorum = reaches_quorum && (facts.is_master ? !status.isolated : has_stream);
  const replication::Member* const self = view.configuration.Find(view.id);
  facts.is_voter = self != nullptr;
  facts.is_catching_up =
      status.syncing || (view.linked && view.position.index < status.master_last);
  facts.confirmed_at = confirmed_at;
  facts.refusal = status.refusal;
  facts.master_address = status.master_address;
  facts.address = view.address;
  facts.last_index = view.position.index;
  for (const replication::Member& voter : view.configuration.voters()) {
    if (self != nullptr && voter.name == self->name) continue;
    facts.voters.insert(voter.address);
    facts.voter_names[voter.address] = voter.name;
  }
  for (const auto& [replica, progress] : status.replicas) {
    if (!progress.linked) continue;
    facts.replicas.insert(replica.address);
    facts.starved_replicas += progress.starved;
    facts.has_heir |= progress.formed;
  }
  return facts;
}

Formation::Formation(uint64_t id, MonoTime now, size_t fleet_probes_max,
                     const std::optional<Registration::Options>& registry)
    : id_(id % PeerNote::kNoCandidate),
      fleet_probes_max_(fleet_probes_max),
      has_peers_(!registry || registry->has_peers),
      ticked_at_(now),
      votes_from_(now + kVoteValidity),
      warn_at_(now + kFirstWarningAfter) {
  if (registry) registration_.emplace(*registry, id_, now);
}

std::vector<Formation::Action> Formation::Tick(const InnerNodeFacts& node, ListPeers list,
                                               MonoTime now) {
  if (state_ != State::kLocal || !node.is_open) Follow(node, now);
  if (inner_.surveyed_at && now - ticked_at_ > kTickGapMax) {
    // Peers withdraw their votes while a node is paused. If it stood again after each pause, they
    // would never keep a vote for long enough to elect anybody.
    candidate_from_ = std::max(candidate_from_, now + kPassedOverMax);
    inner_.known_peers.clear();  // A master may not have noticed yet that its replicas are gone.
  }
  ticked_at_ = now;
  if (is_closing_) {
    // The replicas of a closing master still need the lease.
    if (state_ != State::kLocal && has_peers_) Survey(node, list, now);
    if (state_ != State::kLocal && registration_) FollowRegistry(node, now);
    return std::exchange(actions_, {});
  }

  if (HasLostLease(now)) {  // Rule 3.
    StartOver(absl::StrCat(
        "the other replicas may soon found a new group. Either this process was paused, or most of "
        "the addresses in the option peers have long been outside its group, or one of them was "
        "silent while the name did not resolve",
        inner_.silence.empty() ? "" : ": ", inner_.silence));
  } else if (HasLostQuorum()) {  // Rule 3.
    if (inner_.is_founder && state_ == State::kJoining) candidate_from_ = now + kOutageMax;
    StartOver(absl::StrCat(
        "it has followed no master with a quorum for ", absl::FormatDuration(kOutageMax),
        inner_.refusal.empty() ? "" : "; the master refuses it: ", inner_.refusal));
  } else if (inner_.starvation >= kOutageMax) {  // Rule 3.
    // The other nodes need kOutageMax to start over, and must then elect one of themselves.
    candidate_from_ = now + 2 * kOutageMax;
    StartOver(
        "it is the only voter, and several nodes have failed to copy from it. Check whether the "
        "network drops large packets, as it does with a wrong MTU");
  } else {
    // `node` describes the present inner node only as long as that is not replaced.
    const auto is_replacement = [](const Action& each) {
      return std::holds_alternative<ReplaceNode>(each);
    };
    if (has_peers_) Survey(node, list, now);
    if (registration_ && std::ranges::none_of(actions_, is_replacement)) FollowRegistry(node, now);
  }
  WarnIfLocal(now);
  assert(state_ != State::kMember || inner_.lineage == last_lineage_);
  assert(state_ != State::kLocal || (!inner_.lineage && !HasQuorum()));
  return std::exchange(actions_, {});
}

// --- The inner node

void Formation::Follow(const InnerNodeFacts& node, MonoTime now) {
  const bool is_confirmed_anew = std::min(node.confirmed_at, now) > inner_.confirmed_at;
  if (is_confirmed_anew) inner_.confirmed_at = std::min(node.confirmed_at, now);
  inner_.is_missing = !node.is_open;
  inner_.refusal = node.refusal;
  if (node.lineage) unlisted_.SetVoters(node.voters, now);
  // A pause does not count as an outage, because the node has had no chance to hear its group.
  const absl::Duration elapsed = std::min(now - ticked_at_, kTickGapMax);
  inner_.outage += elapsed;
  inner_.unconfirmed += elapsed;
  if (node.follows_quorum || is_confirmed_anew) inner_.outage = absl::ZeroDuration();
  if (node.is_voter || node.is_catching_up || is_confirmed_anew)
    inner_.unconfirmed = absl::ZeroDuration();
  NoteStarvedReplicas(node, elapsed);
  if (std::exchange(inner_.epoch, node.epoch) != node.epoch || !HasQuorum())
    inner_.known_peers.clear();
  if (state_ == State::kMember) return;
  if (node.lineage) inner_.lineage = node.lineage;
  if (node.lineage && node.confirmed_at != MonoTime{}) Arrive(node);
  // Rule 4. The group serves old values until it has the clear, so the clear awaits no copy.
  if (owes_clear() && inner_.clear_request == 0) {
    inner_.clear_request = ++last_request_;
    actions_.push_back(ClearCaches{inner_.clear_request});
  }
}

void Formation::Arrive(const InnerNodeFacts& node) {
  if (owes_clear()) {
    state_ = State::kClearing;
    return;
  }
  // Data that were confirmed after the acknowledgement contain the clear.
  const bool has_cleared = clear_ && clear_->lineage == inner_.lineage;
  if (has_cleared && node.confirmed_at <= clear_->acknowledged_at) return;
  const bool is_new_group = last_lineage_ && last_lineage_ != inner_.lineage;
  counters_.new_groups += is_new_group;
  state_ = State::kMember;
  last_lineage_ = inner_.lineage;
  clear_.reset();
  actions_.push_back(AttachCaches{is_new_group});
  actions_.push_back(Log{LogSeverity::kNotice,
                         absl::StrCat("the caches are shared in lineage ", ToString(inner_.lineage),
                                      has_cleared ? ", which this node has cleared" : "")});
}

void Formation::OnCleared(uint64_t request, std::optional<Epoch> acknowledged_in, MonoTime now) {
  if (request != inner_.clear_request) return;
  inner_.clear_request = 0;
  if (acknowledged_in) clear_ = {inner_.lineage, *acknowledged_in, now};
}

bool Formation::owes_clear() const {
  const bool is_elsewhere = last_lineage_ && inner_.lineage && inner_.lineage != last_lineage_;
  if (!is_elsewhere) return false;
  if (!clear_ || clear_->lineage != inner_.lineage) return true;
  // Until its copy ends, a node may follow another group than the expected one. So before the node
  // attaches or closes, its present master must be the one that has acknowledged the clear.
  const bool is_due = inner_.confirmed_at != MonoTime{} || (is_closing_ && inner_.epoch);
  return is_due && inner_.epoch != clear_->epoch;
}

bool Formation::DelaysClose(const InnerNodeFacts& node) const {
  const bool is_sole_voter = node.confirmed_at == MonoTime::InfiniteFuture();
  if (HasLostLease(ticked_at_)) return false;
  return owes_clear() || (is_sole_voter && !node.replicas.empty() && !node.has_heir);
}

ValueOwner Formation::GroupEndingWith(const InnerNodeFacts& node) const {
  const ValueOwner group{node.lineage, registration_ ? registration_->claim() : 0};
  return node.is_voter && node.voters.empty() ? group : ValueOwner{};
}

bool Formation::ExpectsGroup() const {
  const bool is_starting = has_peers_ ? !has_surveyed_ : registration_->IsStarting(ticked_at_);
  return !inner_.is_missing && (state_ != State::kLocal || is_starting);
}

bool Formation::HasQuorum() const {
  return inner_.confirmed_at != MonoTime{} && inner_.outage < kQuorumValidity;
}

// A node without a vote pings one voter a second, so its sentinel can notice the loss of the quorum
// several seconds late. The missing confirmations then show when the outage has really begun.
bool Formation::HasLostQuorum() const {
  return inner_.outage >= kOutageMax ||
         (inner_.outage >= kQuorumValidity && inner_.unconfirmed >= kQuorumValidity + kOutageMax);
}

bool Formation::HasLostLease(MonoTime now) const {
  return state_ != State::kLocal && now >= inner_.lease.end();
}

// The only voter is its own quorum. If nobody can copy from it, as with a wrong MTU, it would keep its
// group for ever, and so keep a healthy majority from founding one. The voter therefore measures how
// long all its replicas are starved, if it has several. Starved replicas keep reconnecting, so a gap
// only reduces the measured time by the length of the gap.
void Formation::NoteStarvedReplicas(const InnerNodeFacts& node, absl::Duration elapsed) {
  const bool is_only_voter = node.confirmed_at == MonoTime::InfiniteFuture();
  if (!is_only_voter || node.replicas.size() > node.starved_replicas) {
    inner_.starvation = absl::ZeroDuration();
  } else if (node.starved_replicas > 1) {
    inner_.starvation += elapsed;
  } else {
    inner_.starvation -= std::min(inner_.starvation, elapsed);
  }
}

void Formation::StartOver(const std::string& reason) {
  Replace({}, {}, {},
          {LogSeverity::kWarning, "this node starts over with empty caches, because " + reason});
  ++counters_.restarts;
}

// The actions come first, so that a failed allocation leaves the state unchanged.
void Formation::Replace(ReplaceNode next, Lineage lineage, GroupLease lease, Log log,
                        const RegistryLease& registry_lease) {
  const bool has_group = next.has_group();
  if (!has_peers_) lease = {MonoTime::InfiniteFuture(), MonoTime::InfiniteFuture()};
  if (registration_) next.registry_lease_end = registry_lease.end;
  next.lineage = lineage;
  next.lease_end = lease.end();
  actions_.push_back(std::move(log));
  actions_.push_back(std::move(next));
  state_ = has_group ? State::kJoining : State::kLocal;
  inner_ = {.lineage = lineage, .lease = lease, .registry_lease_end = registry_lease.end};
  if (registration_) registration_->OnReplaced(has_group, registry_lease);
}

// --- The registry

void Formation::FollowRegistry(const InnerNodeFacts& node, MonoTime now) {
  const Registration::Step step = registration_->Tick({.has_group = state_ != State::kLocal,
                                                       .lineage = inner_.lineage,
                                                       .is_master = node.is_master,
                                                       .confirmed_at = inner_.confirmed_at,
                                                       .address = node.address,
                                                       .master_address = node.master_address,
                                                       .voters = node.voter_names,
                                                       .candidate_from = candidate_from_,
                                                       .last_index = node.last_index},
                                                      now);
  if (step.call) actions_.push_back(*step.call);
  for (const std::string& address : step.probes)
    actions_.push_back(SendProbe{step.probe_request, address});
  if (!step.successor.empty()) actions_.push_back(HandOver{step.successor});
  if (!step.warning.empty()) actions_.push_back(Log{LogSeverity::kWarning, step.warning});
  if (const MonoTime end = registration_->lease().end;
      std::exchange(inner_.registry_lease_end, end) != end)
    actions_.push_back(SetRegistryLease{end});
  if (const LockTerms& terms = registration_->lock_terms();
      std::exchange(inner_.lock_terms, terms) != terms)
    actions_.push_back(terms);
  if (is_closing_) return;
  if (!step.start_over.empty()) {
    StartOver(step.start_over);
  } else if (step.join) {
    const Lineage lineage = step.join->LowestLineage();
    Join(*step.join, lineage,
         {LogSeverity::kNotice, "this node joins lineage " + ToString(lineage)});
  } else if (step.found) {
    ++counters_.foundings;
    Replace({.founds = true, .lock_terms = step.lock_terms}, {}, {},
            {LogSeverity::kNotice,
             "this node founds a group, because the registry names no living one"},
            *step.found);
    inner_.is_founder = true;
  }
}

// --- Surveys

void Formation::Survey(const InnerNodeFacts& node, ListPeers list, MonoTime now) {
  const bool has_group = state_ != State::kLocal;
  if (inner_.survey) {
    // A node that is offered a group does not wait for silent addresses. It only gives the other
    // peers a moment to answer, so that the join does not depend on a single seed.
    const bool can_join =
        !has_group && inner_.survey->LowestLineage() && now - *inner_.surveyed_at >= kSearchPeriod;
    if (can_join || inner_.survey->HasEnded(now))
      Conclude(*std::exchange(inner_.survey, std::nullopt), now);
  } else if (!inner_.surveyed_at || now - *inner_.surveyed_at >= SurveyPeriod()) {
    // A group outlasts its name server, but an old list must not lead to a founding.
    const PeerQuery query{.keeps_last_answers = has_group, .more = unlisted_.List(has_group, now)};
    BeginSurvey(node, list(query), now);
  }
}

void Formation::BeginSurvey(const InnerNodeFacts& node, PeerListing listing, MonoTime now) {
  // Every ping carries the note. So a node in a group passes on only an answer that is clearly
  // incomplete, for the master's count.
  passed_on_.clear();
  if (state_ == State::kLocal || !listing.answer_has_own)
    passed_on_.assign(listing.answer.begin(), listing.answer.end());
  unlisted_.OnListed(listing.answer);
  ForgetDoubtfulPeers(node, listing, now);
  inner_.listed = listing.others.size();
  for (const auto& [listed, advertised] : inner_.known_peers) listing.others.erase(listed);
  inner_.followers = node.is_master ? std::optional(inner_.known_peers.size()) : std::nullopt;
  inner_.surveyed_at = now;
  inner_.survey_request = ++last_request_;
  inner_.is_resolving = listing.is_resolving;
  inner_.has_warned_of_name &= listing.is_outdated;
  // The master asks all, because it renews the lease. So a large group also finds another one as
  // soon as a small group does.
  inner_.is_complete = node.is_master || KeepSample(listing.others);
  const bool needs_lease = state_ != State::kLocal && !node.is_master &&
                           inner_.lease.short_end - now <= GroupLease::kShort - kLeaseCopyPeriod;
  if (needs_lease && !node.master_address.empty()) listing.others.insert(node.master_address);
  for (const std::string& address : listing.others)
    actions_.push_back(SendProbe{inner_.survey_request, address});
  inner_.survey.emplace(id_, std::move(listing), now);
}

// Only the master knows which nodes follow it at present. If another group takes over a known
// address, the master finds that group. When the master then merges, the epoch or the quorum ends,
// and the replicas ask all addresses again.
void Formation::ForgetDoubtfulPeers(const InnerNodeFacts& node, const PeerListing& listing,
                                    MonoTime now) {
  // A master whose answer is incomplete needs the answers of its replicas, or it would judge the
  // whole fleet by a few addresses.
  const bool needs_hearsay = node.is_master && !listing.answer.empty() &&
                             !std::ranges::includes(listing.answer, node.replicas);
  // A replica that cannot ask its master copies the lease from another node.
  const bool needs_lease = inner_.lease.end() - now < GroupLease::kShort / 2;
  std::erase_if(inner_.known_peers, [&](const auto& peer) {
    return needs_hearsay || needs_lease || !listing.others.contains(peer.first) ||
           (node.is_master && !node.replicas.contains(peer.second));
  });
}

// Only a vote needs a complete survey. So a node in a group asks a few addresses at a time, in turn.
// A node without a group most likely finds one at its first addresses, and otherwise asks twice as
// many each time. Returns false if an address was left out.
bool Formation::KeepSample(std::set<std::string>& addresses) {
  const size_t least = std::max<size_t>(1, fleet_probes_max_ / std::max<size_t>(1, inner_.listed));
  const bool is_local = state_ == State::kLocal;
  const size_t size = is_local ? std::max(least, 2 * inner_.sample) : least;
  const std::vector<std::string> all(addresses.begin(), addresses.end());
  const uint64_t first = id_ + (is_local ? 0 : inner_.survey_request * size);
  for (size_t i = size; i < all.size(); ++i) addresses.erase(all[(first + i) % all.size()]);
  // A survey that had few addresses, as before the name server's first answer, doubles only these.
  inner_.sample = std::min(size, all.size());
  return size >= all.size();
}

absl::Duration Formation::SurveyPeriod() const {
  if (HasQuorum()) return kSettledSurveyPeriod;
  const size_t count = state_ == State::kLocal ? inner_.sample : inner_.listed;
  if (inner_.backs_off)
    return std::clamp(kBackedOffTimePerAddress * count, kSearchPeriod, kBackedOffPeriodMax);
  return std::clamp(kSearchTimePerAddress * count, kSearchPeriod, kSettledSurveyPeriod);
}

void Formation::OnProbed(uint64_t request, const std::string& address,
                         const sentinel::AskResult& result) {
  if (registration_ && registration_->OnProbed(request, address, result)) return;
  if (inner_.survey && request == inner_.survey_request) {
    inner_.survey->OnProbed(address, result);
  } else if (state_ == State::kLocal && inner_.surveyed_at && result.answer.ok()) {
    inner_.backs_off = true;
  }
}

void Formation::Conclude(const PeerSurvey& survey, MonoTime now) {
  has_surveyed_ |= inner_.is_complete && !inner_.is_resolving;
  unlisted_.OnHeard(survey.Hearsay(), SurveyPeriod(), *inner_.surveyed_at);
  if (state_ != State::kLocal) RenewLease(survey, now);
  if (is_closing_) return;
  // The answers are outdated if this process was paused meanwhile.
  if (now - *inner_.surveyed_at >= kVoteValidity) {
    inner_.was_elected = inner_.could_be_elected = false;
    return Vote(0, now);
  }

  const Lineage lowest = survey.LowestLineage();
  if (lowest) has_surveyed_ = true;
  if (state_ != State::kLocal) {
    if (lowest && lowest < inner_.lineage) {  // Rule 4.
      ++counters_.merges;
      return Join(survey, lowest,
                  {LogSeverity::kWarning,
                   absl::StrCat("this node merges: its peers have formed two groups, so it "
                                "leaves lineage ",
                                ToString(inner_.lineage), " for ", ToString(lowest))});
    }
    if (HasQuorum()) inner_.known_peers.merge(survey.NodesOf(inner_.lineage));
    return;
  }
  if (lowest) {  // Rule 1.
    return Join(survey, lowest,
                {LogSeverity::kNotice, "this node joins lineage " + ToString(lowest)});
  }
  Elect(survey, now);
}

// Rule 3. A lease counts from the beginning of the survey, so even outdated answers may renew it.
void Formation::RenewLease(const PeerSurvey& survey, MonoTime now) {
  if (HasLostLease(now)) return;
  const MonoTime end = inner_.lease.end();
  inner_.lease.Extend(survey.LeaseOf(inner_.lineage));
  if (inner_.followers) {
    if (!inner_.probation) inner_.probation.emplace(inner_.lease);
    const GroupLease offered =
        survey.Renewal(inner_.lineage, *inner_.followers, CountClosed(survey, now));
    inner_.lease.Extend(inner_.probation->Admit(offered, *inner_.surveyed_at));
  } else {
    inner_.probation.reset();
  }
  inner_.silence = inner_.followers && !survey.AllAnswer() ? survey.DescribeSilent() : "";
  if (inner_.followers && survey.MayMissReplacements() &&
      !std::exchange(inner_.has_warned_of_name, true)) {
    actions_.push_back(Log{
        LogSeverity::kWarning,
        absl::StrCat("the option peers does not resolve, and in its last answer ", inner_.silence,
                     ". New replicas may have taken their place, so this group will start over "
                     "unless the name server or those addresses answer")});
  }
  if (inner_.lease.end() > end) actions_.push_back(ExtendLease{inner_.lease.end()});
}

void Formation::Join(const PeerSurvey& survey, Lineage lineage, Log log) {
  Replace({.seeds = survey.SeedsOf(lineage)}, lineage, survey.LeaseOf(lineage), std::move(log),
          survey.RegistryLeaseOf(lineage));
}

// Rule 2.
void Formation::Elect(const PeerSurvey& survey, MonoTime now) {
  if (!inner_.is_complete) {
    // Beside a dead address each survey takes a second, so doubling the sample would take too long.
    if (!survey.AllAnswer()) inner_.sample = inner_.listed;
    inner_.was_elected = false;
    inner_.could_be_elected = true;
    return Vote(0, now);
  }
  inner_.is_refused = CountClosed(survey, now) > 0 || survey.HasRefusal();
  const bool has_refusal = inner_.is_refused || survey.HasRefusedPeer();
  if (survey.FindsMajorityWithoutGroup()) {
    inner_.wait.OnMajority(inner_.listed, has_refusal, now);
  } else {
    inner_.wait.OnNoMajority(inner_.listed, has_refusal, now);
  }
  // A single survey may miss most peers, because they start over at the same time. Ignore that survey,
  // or the founding would have to wait until the votes have changed twice.
  if (std::exchange(inner_.reached_majority, survey.ReachesMajority()) && !inner_.reached_majority)
    return;
  const absl::Duration wait = survey.AllAnswer() ? absl::ZeroDuration() : inner_.wait.TimeLeft(now);
  JudgeOwnChances(survey, /*must_wait=*/wait > kVotingTime, now);
  Vote(survey.Candidate(IsCandidate()), now);
  inner_.obstacle = survey.ObstacleToFounding(wait);
  const bool was_elected = inner_.was_elected;
  inner_.was_elected = inner_.vote == id_ && inner_.obstacle.empty();
  // One survey may miss a peer, whose port is closed while it replaces its inner node.
  if (!inner_.was_elected || !was_elected) return;
  ++counters_.foundings;
  std::string notice = "this node founds a group, because no peer that answers has one";
  if (!survey.AllAnswer())
    absl::StrAppend(&notice, ". It has waited for the others: ", survey.DescribeSilent());
  Replace({.founds = true}, {}, GroupLease::From(*inner_.surveyed_at),
          {LogSeverity::kNotice, std::move(notice)});
  inner_.is_founder = true;
}

// Through a proxy, a refusal looks like a connection that is closed at once. The other end may see a
// plain refusal, and then has the long lease. So such an address has the long wait and the long
// lease. But a dead address also resets a connection now and then, when gRPC gives up connecting.
// Returns the number of addresses that keep closing connections.
size_t Formation::CountClosed(const PeerSurvey& survey, MonoTime now) {
  constexpr absl::Duration kClosingMin = absl::Seconds(10);
  std::erase_if(inner_.closing_since,
                [&](const auto& each) { return !survey.closing().contains(each.first); });
  size_t closed = 0;
  for (const std::string& address : survey.closing())
    closed += now - inner_.closing_since.try_emplace(address, now).first->second >= kClosingMin;
  return closed;
}

// A node that must wait stands aside, too. Otherwise each new node could make the wait begin anew.
void Formation::JudgeOwnChances(const PeerSurvey& survey, bool must_wait, MonoTime now) {
  std::optional<MonoTime>& since = inner_.hindered_since;
  since = must_wait || survey.IsPassedOver() ? std::optional(since.value_or(now)) : std::nullopt;
  const absl::Duration patience = std::max(kPassedOverMax, 5 * SurveyPeriod());
  inner_.could_be_elected = survey.ReachesMajority() && (!since || now - *since < patience);
}

bool Formation::IsCandidate() const {
  return has_peers_ && inner_.could_be_elected && ticked_at_ >= candidate_from_ && !is_closing_;
}

void Formation::Vote(uint64_t candidate, MonoTime now) {
  if (inner_.vote == candidate) return;
  if (inner_.vote != 0 && inner_.vote != id_) votes_from_ = now + kVoteValidity;
  inner_.vote = *inner_.surveyed_at >= votes_from_ ? candidate : 0;
}

// --- Reports

PeerNote Formation::note(MonoTime now) const {
  // Unlike the outage, the age of the confirmation includes a pause of this process.
  const bool invites = HasQuorum() && !is_closing_ && !HasLostLease(now) &&
                       now - inner_.confirmed_at < kInvitationValidity;
  const bool stands_aside = state_ == State::kLocal && !IsCandidate();
  std::optional<std::pair<absl::Duration, uint64_t>> registry;
  if (registration_) {
    const RegistryLease& lease = registration_->lease();
    registry.emplace(std::max(lease.end - now, absl::ZeroDuration()), lease.sequence);
  }
  return {.id = stands_aside ? id_ | PeerNote::kNoCandidate : id_,
          .has_group = state_ != State::kLocal,
          .lineage = invites ? inner_.lineage : Lineage{},
          .vote = inner_.vote,
          .member_of = inner_.lineage,
          .short_lease = std::clamp(inner_.lease.short_end - now, {}, GroupLease::kShort),
          .long_lease = std::clamp(inner_.lease.long_end - now, {}, GroupLease::kLong),
          .is_refused = inner_.is_refused,
          .registry = registry,
          .listed = passed_on_};
}

std::string Formation::WhyLocal() const {
  switch (state_) {
    case State::kLocal:
      if (!has_peers_)
        return "this node has no group: " + registration_->WhyWithoutGroup(ticked_at_);
      return "this node has no group: " +
             (inner_.obstacle.empty() ? "it is asking its peers" : inner_.obstacle);
    case State::kJoining:
      if (!inner_.refusal.empty()) return "the master refuses this node: " + inner_.refusal;
      return "this node has not caught up with the group that it joins";
    case State::kClearing:
      return "this node comes from another group, and has yet to clear the caches of this one";
    case State::kMember:
      break;
  }
  return {};
}

std::string Formation::WhyUntrusted() const {
  const bool has_lease = !registration_ || ticked_at_ < registration_->lease().end;
  return has_lease ? "" : registration_->WhyWithoutLease();
}

void Formation::WarnIfLocal(MonoTime now) {
  if (state_ == State::kMember && WhyUntrusted().empty()) warn_at_ = now + kFirstWarningAfter;
  if (now < warn_at_) return;
  warn_at_ = now + kWarningPeriod;
  // A long copy is part of an ordinary deploy.
  const bool is_copying = state_ == State::kJoining && inner_.outage < kQuorumValidity;
  actions_.push_back(Log{is_copying ? LogSeverity::kNotice : LogSeverity::kWarning,
                         "the caches are local for now, because " +
                             (state_ == State::kMember ? WhyUntrusted() : WhyLocal())});
}

}  // namespace vigil
