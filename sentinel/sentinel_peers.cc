// How the sentinel handles its peers: their questions, their answers, and
// failures to answer.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sentinel/protocol/event_names.h"
#include "sentinel/sentinel.h"

namespace vigil::sentinel {

using replication::FenceReply;
using replication::FenceRequest;
using replication::MemberView;
using replication::PromoteReply;
using replication::PromoteRequest;
using replication::ReplicaOfReply;
using replication::ReplicaOfRequest;
using replication::Role;

namespace {

constexpr size_t kStrangersReported = 16;

// The view that an answer carries; nullptr for a vote.
const MemberView* ViewIn(const Answer& answer) {
  if (const auto* pong = std::get_if<Pong>(&answer)) return &pong->view;
  if (const auto* fence = std::get_if<FenceReply>(&answer)) return &fence->view;
  if (const auto* promote = std::get_if<PromoteReply>(&answer))
    return &promote->view;
  if (const auto* follow = std::get_if<ReplicaOfReply>(&answer))
    return &follow->view;
  return nullptr;
}

// A leader may send requests only for the epoch that it won itself.
bool SpeaksForItself(const Question& question) {
  const NodeId asker = question.id;
  if (const auto* fence = std::get_if<FenceRequest>(&question.body)) {
    return fence->epoch.leader == asker;
  }
  if (const auto* promote = std::get_if<PromoteRequest>(&question.body)) {
    return promote->epoch.leader == asker;
  }
  if (const auto* follow = std::get_if<ReplicaOfRequest>(&question.body)) {
    return follow->epoch.leader == asker;
  }
  return true;
}

}  // namespace

absl::Status Sentinel::Admit(const Question& question) {
  std::string why;
  if (question.group != options_.group) {
    why = absl::StrCat("is of group \"", question.group, "\", not \"",
                       options_.group, "\"");
  } else if (std::string other = replication::Difference(
                 options_.shared_options, question.options);
             !other.empty()) {
    why = absl::StrCat("has other options than this node: ", other);
  } else if (question.from == options_.name ||
             (TopicOf(question.body) != Topic::kPing &&
              topology_.Find(question.from) == nullptr)) {
    why = "is not another member of this group";
  } else if (!SpeaksForItself(question)) {
    why = "sent a request for an epoch that another node leads";
  } else {
    return absl::OkStatus();
  }
  // Announce each name once, and not too many: anyone can make up names.
  if (strangers_.size() < kStrangersReported &&
      strangers_.insert(question.from).second) {
    outbox_.Announce(event_names::kStranger,
                     absl::StrCat(question.from, " ", why));
  }
  return absl::PermissionDeniedError(absl::StrCat(question.from, " ", why));
}

void Sentinel::Handle(const QuestionAsked& asked, MonoTime now) {
  if (absl::Status admitted = Admit(asked.question); !admitted.ok()) {
    outbox_.Add(Reply{asked.token, std::move(admitted)});
    return;
  }
  switch (TopicOf(asked.question.body)) {
    case Topic::kPing:
      return HandlePing(asked, now);
    case Topic::kVote:
      return election_.Vote(asked, situation(), now);
    case Topic::kFence:
    case Topic::kPromote:
    case Topic::kReplicaOf:
      return outbox_.Add(PassToMember{asked.token, asked.question});
  }
}

void Sentinel::HandlePing(const QuestionAsked& asked, MonoTime now) {
  const auto& ping = std::get<Ping>(asked.question.body);
  // Ignore an introduction from a group that does not name this node. It may be
  // the group that a backup was made of, still running next to the group that
  // was restored from it.
  if (const auto& told = ping.introduction;
      told.has_value() && topology_.IsMeantBy(*told)) {
    topology_.Adopt(*told);
  }
  if (ping.awaited && !IsMember(topology_.configuration(), asked.question.from,
                                asked.question.id)) {
    topology_.HearNewcomer(ping.awaited, now);
    election_.Saw(ping.awaited.number);
  }
  // A node that is not watched gets an answer, but its opinion is ignored. It
  // may be joining the group. Or it was removed while it was away, and only
  // this answer tells it so.
  if (Instance* peer = topology_.Find(asked.question.from); peer != nullptr) {
    if (IsMember(topology_.configuration(), peer->name, asked.question.id))
      Hear(*peer, ping.epoch, ping.opinion, now);
    peer->ping.opinion_outdated = peer->ping.sent;
    // The peer is back, or new: ping it now instead of at the next period.
    // Once a period: if answers come too late, each ping would cause the next.
    if ((peer->sdown || !peer->detector.heard()) &&
        now >= peer->ping.greet_at) {
      peer->ping.due = now;
      peer->ping.greet_at = now + options_.ping_period();
    }
  }
  outbox_.Add(Reply{
      asked.token, Answer(Pong{*topology_.own().view, election_.voter().epoch(),
                               watch_.opinion(topology_)})});
}

void Sentinel::Hear(Instance& instance, uint64_t epoch, const Opinion& opinion,
                    MonoTime now) {
  const bool news = instance.opinion != opinion;
  instance.opinion = opinion;
  instance.opinion_at = now;
  topology_.Learn(opinion);
  election_.Saw(std::max(epoch, opinion.epoch.number));
  // The peer sees the master down now: ping the master at once. Only once, and
  // not if the master itself says that it is none: each answer would cause the
  // next ping, for as long as there is no other master.
  Instance* master = topology_.Find(topology_.newest_master());
  if (news && opinion.master_down && master != nullptr && !master->sdown &&
      master != &instance) {
    master->ping.due = std::min(master->ping.due, now);
  }
}

void Sentinel::Handle(const Answered& answered, MonoTime now) {
  if (answered.from[0] == kSeed) {
    seed_refusal_.clear();
    if (const auto* pong = std::get_if<Pong>(&answered.answer))
      topology_.Adopt(pong->view);
    return;
  }
  Instance* instance = topology_.Find(answered.from);
  if (instance == nullptr) return;
  if (TopicOf(answered.answer) == Topic::kPing) {
    return HandlePong(*instance, answered, now);
  }
  if (const MemberView* view = ViewIn(answered.answer); view != nullptr) {
    instance->ping.outdated = instance->ping.sent;
    if (!instance->own) LearnView(*instance, *view, now);
  }
  if (const auto* vote = std::get_if<VoteReply>(&answered.answer)) {
    // Saving the vote may have held up its pongs.
    if (instance->view.has_value() && vote->voter == instance->view->id)
      instance->detector.Answered(now);
    election_.OnReply(answered);
  } else {
    failover_.OnReply(answered, now);
  }
}

void Sentinel::HandlePong(Instance& instance, const Answered& answered,
                          MonoTime now) {
  const Pong& pong = std::get<Pong>(answered.answer);
  PingLog& log = instance.ping;
  log.settled = std::max(log.settled, answered.round);
  if (pong.view.name != instance.name)
    return;  // another node lives at its address
  instance.detector.Answered(now);
  instance.refusal.clear();
  if (answered.round > log.opinion_outdated &&
      IsMember(topology_.configuration(), instance.name, pong.view.id)) {
    Hear(instance, pong.epoch, pong.opinion, now);
  }
  const bool newest = answered.round > std::max(log.answered, log.outdated);
  log.answered = std::max(log.answered, answered.round);
  if (newest) LearnView(instance, pong.view, now);
}

// Says that the peer holds data of another lineage; empty if it does not.
std::string Sentinel::OtherLineage(const Instance& peer) const {
  const Lineage own = topology_.own().view->lineage;
  if (!peer.view || !own || !peer.view->lineage || peer.view->lineage == own)
    return {};
  return absl::StrCat("; it holds data of another lineage (",
                      vigil::ToString(peer.view->lineage), ", here ",
                      vigil::ToString(own), ")");
}

// Why the peer rejects this node, or this node the peer; empty: neither does.
std::string Sentinel::RefusalOf(const Instance& peer) const {
  if (!peer.refusal.empty() || !peer.view || topology_.Counts(peer))
    return peer.refusal;
  return absl::StrCat("this node does not count ", peer.address,
                      ": the group knows '", peer.name,
                      "' under another identity", OtherLineage(peer));
}

void Sentinel::LearnView(Instance& instance, const MemberView& view,
                         MonoTime now) {
  const Topology::News news = topology_.Learn(instance, view, now);
  if (news.identity_lost) {
    outbox_.Announce(
        event_names::kIdentityLost,
        absl::StrCat(instance.name, " answers as ", vigil::ToString(view.id),
                     ", which the group's configuration does not name",
                     OtherLineage(instance)));
  }
  if (!topology_.Counts(instance)) return;
  election_.Saw(std::max(view.promise.number, view.epoch.number));
  if (news.rebooted) {
    outbox_.Announce(event_names::kReboot, topology_.Describe(instance));
  }
  if (news.role_changed) {
    outbox_.Announce(
        event_names::kRoleChange,
        absl::StrCat(topology_.Describe(instance), " new reported role is ",
                     view.role == Role::kMaster ? "master" : "replica"));
  }
}

void Sentinel::Handle(const AskFailed& failed, MonoTime now) {
  if (failed.to[0] == kSeed) seed_refusal_ = failed.why;
  Instance* instance = topology_.Find(failed.to);
  if (instance == nullptr) return;
  switch (failed.topic) {
    case Topic::kPing:
      break;
    case Topic::kVote:
      return election_.OnFailure(failed);
    case Topic::kFence:
    case Topic::kPromote:
    case Topic::kReplicaOf:
      return failover_.OnFailure(failed, now);
  }
  const bool newest = failed.round > instance->ping.settled;
  instance->ping.settled = std::max(instance->ping.settled, failed.round);
  if (newest) HearRefusal(*instance, failed);
  if (failed.failure != Failure::kRefused) return instance->detector.Failed();
  instance->detector.Refused(failed.round, instance->ping.sent);
  if (options_.fast_fail && instance->detector.refused_once()) {
    instance->ping.due =
        std::min(instance->ping.due, now + options_.refusal_retry());
  }
}

// Notes why a peer rejects this node. Any other failure clears the reason: it
// is then unknown whether the peer still rejects this node.
void Sentinel::HearRefusal(Instance& instance, const AskFailed& failed) {
  if (failed.failure != Failure::kUnwelcome) return instance.refusal.clear();
  if (instance.refusal == failed.why) return;
  instance.refusal = failed.why;
  outbox_.Announce(
      event_names::kUnwelcome,
      absl::StrCat(topology_.Describe(instance), " ", instance.refusal));
}

}  // namespace vigil::sentinel
