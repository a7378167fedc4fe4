#include "sentinel/rpc/wire.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "replication/rpc/wire.h"

namespace vigil::sentinel {

namespace {

using replication::ToProto;

// A group that elects a thousand leaders a second gets here in 146 million
// years. A greater number is garbage, and incrementing it could overflow.
constexpr uint64_t kEpochNumberMax = uint64_t{1} << 62;
constexpr size_t kNameBytesMax = 64;

absl::Status CheckNumber(const char* what, uint64_t number) {
  if (number <= kEpochNumberMax) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(what, " is ", number, "; range: 0 to 2^62"));
}

absl::Status CheckName(const char* what, const std::string& name) {
  const bool good =
      !name.empty() && name.size() <= kNameBytesMax &&
      std::all_of(name.begin(), name.end(), [](unsigned char c) {
        return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
      });
  if (good) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(what, " is not a name"));
}

absl::Status CheckView(const v1::MemberView& view) {
  if (!v1::Role_IsValid(view.role())) {
    return absl::InvalidArgumentError(absl::StrCat("role is ", view.role()));
  }
  return CheckNumber("an epoch in the view",
                     std::max({view.epoch().number(), view.promise().number(),
                               view.position().epoch().number(),
                               view.history_epoch().number()}));
}

void OpinionToProto(const Opinion& from, v1::Opinion* to) {
  to->set_master_down(from.master_down);
  ToProto(from.epoch, to->mutable_epoch());
  to->set_master(from.master);
}

Opinion OpinionFromProto(const v1::Opinion& from) {
  const bool named = CheckName("master", from.master()).ok();
  return {from.master_down(), replication::FromProto(from.epoch()),
          named ? from.master() : ""};
}

// Profiles and reports are kept, shown and passed on. So what exceeds these bounds
// is cut, and the ping counts all the same.
constexpr size_t kTextBytesMax = 512;
constexpr int kListMax = 48;

std::string Printable(std::string_view bytes) {
  std::string text(bytes.substr(0, kTextBytesMax));
  std::ranges::replace_if(
      text, [](unsigned char c) { return !absl::ascii_isprint(c); }, '?');
  return text;
}

void ProfileToProto(const Profile& from, v1::Pong* to) {
  to->set_version(from.version);
  to->set_memory_limit(from.memory_limit);
  for (const auto& [name, value] : from.labels) {
    v1::Pong::Label* const label = to->add_labels();
    label->set_name(name);
    label->set_value(value);
  }
}

Profile ProfileFromProto(const v1::Pong& from) {
  Profile to{.version = Printable(from.version()),
             .memory_limit = Printable(from.memory_limit())};
  for (int i = 0; i < std::min(from.labels_size(), kListMax); ++i)
    to.labels[Printable(from.labels(i).name())] =
        Printable(from.labels(i).value());
  return to;
}

void ReportToProto(const PastFailover& past, v1::FailoverExplanation* to) {
  const FailoverReport& from = past.report;
  to->set_epoch(from.epoch);
  to->set_leader(from.leader);
  to->set_old_master(from.old_master);
  to->set_new_master(from.new_master);
  to->set_age_ns(absl::ToInt64Nanoseconds(past.age));
  to->set_took_ns(absl::ToInt64Nanoseconds(from.took));
  to->set_cause(from.cause);
  for (const Candidate& each : from.candidates) {
    v1::FailoverExplanation::Candidate* const candidate = to->add_candidates();
    candidate->set_name(each.name);
    candidate->set_epoch(each.epoch);
    candidate->set_index(each.index);
    candidate->set_priority(each.priority);
    candidate->set_obstacle(each.obstacle);
  }
  for (const std::string& step : from.steps) to->add_steps(step);
}

std::optional<absl::Duration> LinkDownFromProto(const v1::Pong& pong) {
  if (!pong.has_link_down_ms()) return std::nullopt;
  return absl::Milliseconds(
      std::min<uint64_t>(pong.link_down_ms(), UINT32_MAX));
}

std::optional<PastFailover> ReportFromProto(const v1::Pong& pong) {
  if (!pong.has_failover()) return std::nullopt;
  const v1::FailoverExplanation& from = pong.failover();
  FailoverReport to{.epoch = from.epoch(),
                    .leader = Printable(from.leader()),
                    .old_master = Printable(from.old_master()),
                    .new_master = Printable(from.new_master()),
                    .took = absl::Nanoseconds(from.took_ns()),
                    .cause = Printable(from.cause())};
  for (int i = 0; i < std::min(from.candidates_size(), kListMax); ++i) {
    const v1::FailoverExplanation::Candidate& each = from.candidates(i);
    to.candidates.push_back({Printable(each.name()), each.epoch(), each.index(),
                             each.priority(), Printable(each.obstacle())});
  }
  for (int i = 0; i < std::min(from.steps_size(), kListMax); ++i)
    to.steps.push_back(Printable(from.steps(i)));
  return PastFailover{std::move(to), absl::Nanoseconds(from.age_ns())};
}

void TestimonyToProto(const Testimony& from, v1::Testimony* to) {
  to->set_quorum(from.quorum);
  to->set_valid_ms(
      static_cast<uint32_t>(absl::ToInt64Milliseconds(from.valid_for)));
  to->set_supported(from.supported.value);
  if (from.master) ToProto(*from.master, to->mutable_master());
  ToProto(from.recovery, to->mutable_recovery());
  to->set_addressee(from.addressee.value);
  to->set_ousted(from.ousted.value);
}

Testimony TestimonyFromProto(const v1::Testimony& from) {
  return {from.quorum(),
          std::min(absl::Milliseconds(from.valid_ms()), absl::Minutes(1)),
          NodeId{from.supported()},
          from.has_master()
              ? std::optional(replication::FromProto(from.master()))
              : std::nullopt,
          replication::FromProto(from.recovery()),
          NodeId{from.addressee()},
          NodeId{from.ousted()}};
}

absl::Status Check(const v1::Question& from) {
  if (absl::Status s = CheckName("group", from.group()); !s.ok()) return s;
  if (absl::Status s = CheckName("from", from.from()); !s.ok()) return s;
  if (!from.to().empty()) {
    if (absl::Status s = CheckName("to", from.to()); !s.ok()) return s;
  }
  switch (from.body_case()) {
    case v1::Question::kPing:
      if (from.ping().has_introduction()) {
        if (absl::Status s = CheckView(from.ping().introduction()); !s.ok())
          return s;
      }
      if (const auto& testimony = from.ping().testimony();
          testimony.has_master()) {
        if (absl::Status s = CheckView(testimony.master()); !s.ok()) return s;
      }
      return CheckNumber("epoch",
                         std::max({from.ping().epoch(),
                                   from.ping().testimony().recovery().number(),
                                   from.ping().opinion().epoch().number(),
                                   from.ping().awaited().number()}));
    case v1::Question::kVote:
      return CheckNumber("number", from.vote().number());
    case v1::Question::kFence:
      return CheckNumber("epoch", from.fence().epoch().number());
    case v1::Question::kPromote:
      return CheckNumber("epoch", from.promote().epoch().number());
    case v1::Question::kReplicaOf:
      return CheckNumber("epoch", from.replica_of().epoch().number());
    case v1::Question::BODY_NOT_SET:
      break;
  }
  return absl::InvalidArgumentError("a question of an unknown kind");
}

absl::Status Check(const v1::Answer& from) {
  switch (from.body_case()) {
    case v1::Answer::kPong:
      if (absl::Status s = CheckView(from.pong().view()); !s.ok()) return s;
      return CheckNumber("epoch",
                         std::max(from.pong().epoch(),
                                  from.pong().opinion().epoch().number()));
    case v1::Answer::kVote:
      return CheckNumber("epoch", from.vote().epoch());
    case v1::Answer::kFence:
      return CheckView(from.fence().view());
    case v1::Answer::kPromote:
      return CheckView(from.promote().view());
    case v1::Answer::kReplicaOf:
      return CheckView(from.replica_of().view());
    case v1::Answer::BODY_NOT_SET:
      break;
  }
  return absl::InvalidArgumentError("an answer of an unknown kind");
}

}  // namespace

void ToProto(const Question& from, v1::Question* to) {
  to->set_group(from.group);
  to->set_from(from.from);
  to->set_to(from.to);
  to->set_protocol(from.protocol);
  if (from.takeover) ToProto(from.takeover, to->mutable_takeover());
  to->set_id(from.id.value);
  ToProto(from.options, to->mutable_options());
  if (const auto* ping = std::get_if<Ping>(&from.body)) {
    to->mutable_ping()->set_epoch(ping->epoch);
    to->mutable_ping()->set_reported(ping->reported);
    to->mutable_ping()->set_address(ping->address);
    if (ping->testimony)
      TestimonyToProto(*ping->testimony,
                       to->mutable_ping()->mutable_testimony());
    OpinionToProto(ping->opinion, to->mutable_ping()->mutable_opinion());
    if (ping->introduction.has_value())
      ToProto(*ping->introduction, to->mutable_ping()->mutable_introduction());
    if (!ping->founders.empty()) {
      ToProto(replication::Configuration{.members = ping->founders},
              to->mutable_ping()->mutable_founders());
    }
    if (ping->awaited)
      ToProto(ping->awaited, to->mutable_ping()->mutable_awaited());
    if (ping->handover.has_value()) {
      v1::HandoverRequest* const out = to->mutable_ping()->mutable_handover();
      ToProto(ping->handover->epoch, out->mutable_epoch());
      out->set_target(ping->handover->target);
    }
  } else if (const auto* vote = std::get_if<VoteRequest>(&from.body)) {
    to->mutable_vote()->set_pre(vote->pre);
    to->mutable_vote()->set_number(vote->number);
  } else if (const auto* fence =
                 std::get_if<replication::FenceRequest>(&from.body)) {
    ToProto(*fence, to->mutable_fence());
  } else if (const auto* promote =
                 std::get_if<replication::PromoteRequest>(&from.body)) {
    ToProto(*promote, to->mutable_promote());
  } else if (const auto* follow =
                 std::get_if<replication::ReplicaOfRequest>(&from.body)) {
    ToProto(*follow, to->mutable_replica_of());
  }
}

void ToProto(const Answer& from, v1::Answer* to) {
  if (const auto* pong = std::get_if<Pong>(&from)) {
    ToProto(pong->view, to->mutable_pong()->mutable_view());
    to->mutable_pong()->set_epoch(pong->epoch);
    OpinionToProto(pong->opinion, to->mutable_pong()->mutable_opinion());
    ProfileToProto(pong->profile, to->mutable_pong());
    if (pong->link_down)
      to->mutable_pong()->set_link_down_ms(
          static_cast<uint64_t>(absl::ToInt64Milliseconds(*pong->link_down)));
    if (pong->failover.has_value())
      ReportToProto(*pong->failover, to->mutable_pong()->mutable_failover());
  } else if (const auto* vote = std::get_if<VoteReply>(&from)) {
    to->mutable_vote()->set_granted(vote->granted);
    to->mutable_vote()->set_epoch(vote->epoch);
    to->mutable_vote()->set_voter(vote->voter.value);
    to->mutable_vote()->set_refusal(vote->refusal);
  } else if (const auto* fence = std::get_if<replication::FenceReply>(&from)) {
    ToProto(*fence, to->mutable_fence());
  } else if (const auto* promote =
                 std::get_if<replication::PromoteReply>(&from)) {
    ToProto(*promote, to->mutable_promote());
  } else if (const auto* follow =
                 std::get_if<replication::ReplicaOfReply>(&from)) {
    ToProto(*follow, to->mutable_replica_of());
  }
}

absl::StatusOr<Question> FromProto(const v1::Question& from) {
  if (absl::Status s = Check(from); !s.ok()) return s;
  Question to{.group = from.group(),
              .from = from.from(),
              .id = NodeId{from.id()},
              .body = {},
              .options = replication::FromProto(from.options()),
              .to = from.to(),
              .protocol = from.protocol(),
              .takeover = replication::FromProto(from.takeover())};
  switch (from.body_case()) {
    case v1::Question::kPing: {
      Ping ping{from.ping().epoch(), OpinionFromProto(from.ping().opinion())};
      if (from.ping().has_testimony())
        ping.testimony = TestimonyFromProto(from.ping().testimony());
      ping.address = replication::ReadWord(from.ping().address());
      if (from.ping().has_introduction())
        ping.introduction = replication::FromProto(from.ping().introduction());
      ping.awaited = replication::FromProto(from.ping().awaited());
      if (from.ping().has_handover()) {
        const v1::HandoverRequest& in = from.ping().handover();
        ping.handover = {replication::FromProto(in.epoch()),
                         std::string(in.target())};
      }
      ping.founders = replication::FromProto(from.ping().founders()).members;
      ping.reported = from.ping().reported();
      to.body = std::move(ping);
      break;
    }
    case v1::Question::kVote:
      to.body = VoteRequest{from.vote().pre(), from.vote().number()};
      break;
    case v1::Question::kFence:
      to.body = replication::FromProto(from.fence());
      break;
    case v1::Question::kPromote:
      to.body = replication::FromProto(from.promote());
      break;
    case v1::Question::kReplicaOf:
      to.body = replication::FromProto(from.replica_of());
      break;
    case v1::Question::BODY_NOT_SET:
      break;  // Check has refused it
  }
  return to;
}

absl::StatusOr<Answer> FromProto(const v1::Answer& from) {
  if (absl::Status s = Check(from); !s.ok()) return s;
  switch (from.body_case()) {
    case v1::Answer::kPong:
      return Answer(
          Pong{replication::FromProto(from.pong().view()), from.pong().epoch(),
               OpinionFromProto(from.pong().opinion()),
               ProfileFromProto(from.pong()), ReportFromProto(from.pong()),
               LinkDownFromProto(from.pong())});
    case v1::Answer::kVote:
      return Answer(VoteReply{from.vote().granted(), from.vote().epoch(),
                              NodeId{from.vote().voter()},
                              from.vote().refusal()});
    case v1::Answer::kFence:
      return Answer(replication::FromProto(from.fence()));
    case v1::Answer::kPromote:
      return Answer(replication::FromProto(from.promote()));
    case v1::Answer::kReplicaOf:
      return Answer(replication::FromProto(from.replica_of()));
    case v1::Answer::BODY_NOT_SET:
      break;
  }
  return absl::InvalidArgumentError("an answer of an unknown kind");
}

}  // namespace vigil::sentinel
