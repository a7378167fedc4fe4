#include "sentinel/rpc/wire.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "replication/rpc/wire.h"

#define F VIGIL_PROTO_FIELD
#define AS VIGIL_PROTO_FIELD_AS
#define ONE_OF VIGIL_PROTO_ONE_OF

namespace vigil::sentinel {
namespace {

// Profiles and reports are stored, shown and passed on, so their size is bounded. Longer texts and
// lists are truncated, and the message is still accepted.
constexpr size_t kTextBytesMax = 512;
constexpr int kListMax = 48;

std::string Printable(std::string_view bytes) {
  std::string text(bytes.substr(0, kTextBytesMax));
  std::ranges::replace_if(
      text, [](unsigned char c) { return !absl::ascii_isprint(c); }, '?');
  return text;
}

}  // namespace
}  // namespace vigil::sentinel

// The field mappings of types that are declared outside vigil::sentinel.
namespace vigil::replication {

VIGIL_PROTO_FIELDS(v1::Pong::Label, AS(name, first), AS(value, second))
VIGIL_PROTO_FIELDS(v1::FailoverExplanation::Candidate, F(name, sentinel::Printable), F(epoch),
                   F(index), F(priority), F(ineligible_reason, sentinel::Printable))

}  // namespace vigil::replication

namespace vigil::sentinel {
namespace {

using google::protobuf::RepeatedPtrField;
using replication::ReadProto;
using replication::WriteProto;

// The greatest epoch number that is accepted, so that incrementing one cannot overflow. A thousand
// elections a second would reach it in 146 million years.
constexpr uint64_t kEpochNumberMax = uint64_t{1} << 62;
constexpr size_t kNameBytesMax = 64;

absl::Status CheckNumber(const char* what, uint64_t number) {
  if (number <= kEpochNumberMax) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(what, " is ", number, "; range: 0 to 2^62"));
}

absl::Status CheckName(const char* what, const std::string& name) {
  const bool good = !name.empty() && name.size() <= kNameBytesMax &&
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
                               view.position().epoch().number(), view.history_epoch().number()}));
}

// In both Check() functions, an absent submessage reads as an empty one, which is valid.
absl::Status Check(const v1::Question& from) {
  absl::Status status = CheckName("group", from.group());
  status.Update(CheckName("from", from.from()));
  if (!from.to().empty()) status.Update(CheckName("to", from.to()));
  if (from.body_case() == v1::Question::BODY_NOT_SET)
    status.Update(absl::InvalidArgumentError("a question of an unknown kind"));
  const v1::Ping& ping = from.ping();
  status.Update(CheckView(ping.introduction()));
  status.Update(CheckView(ping.witness_vote().master()));
  status.Update(CheckNumber("number", from.vote().number()));
  const uint64_t epoch = std::max({ping.epoch(), ping.witness_vote().recovery().number(),
                                   ping.opinion().epoch().number(), ping.awaited().number(),
                                   from.fence().epoch().number(), from.promote().epoch().number(),
                                   from.replica_of().epoch().number()});
  status.Update(CheckNumber("epoch", epoch));
  return status;
}

absl::Status Check(const v1::Answer& from) {
  if (from.body_case() == v1::Answer::BODY_NOT_SET)
    return absl::InvalidArgumentError("an answer of an unknown kind");
  const v1::Pong& pong = from.pong();
  for (const v1::MemberView* view :
       {&pong.view(), &from.fence().view(), &from.promote().view(), &from.replica_of().view()}) {
    if (absl::Status s = CheckView(*view); !s.ok()) return s;
  }
  return CheckNumber(
      "epoch", std::max({pong.epoch(), pong.opinion().epoch().number(), from.vote().epoch()}));
}

std::string ReadMasterName(const std::string& from) {
  return CheckName("master", from).ok() ? from : "";
}

std::vector<replication::Member> ReadFounders(const v1::Configuration& from) {
  std::vector<replication::Member> founders;
  ReadProto(from.members(), founders);
  return founders;
}

std::optional<replication::Configuration> WriteFounders(
    const std::vector<replication::Member>& from) {
  if (from.empty()) return std::nullopt;
  return replication::Configuration{.members = from};
}

absl::Duration ReadValidity(uint32_t ms) {
  return std::min(absl::Milliseconds(ms), absl::Minutes(1));
}
absl::Duration ReadLinkDown(uint64_t ms) {
  return absl::Milliseconds(std::min<uint64_t>(ms, UINT32_MAX));
}
template <typename Number>
Number WriteMs(absl::Duration from) {
  return static_cast<Number>(absl::ToInt64Milliseconds(from));
}
absl::Duration ReadNs(int64_t ns) { return absl::Nanoseconds(ns); }

std::map<std::string, std::string> ReadLabels(const RepeatedPtrField<v1::Pong::Label>& from) {
  std::map<std::string, std::string> labels;
  for (int i = 0; i < std::min(from.size(), kListMax); ++i)
    labels[Printable(from[i].name())] = Printable(from[i].value());
  return labels;
}

std::vector<std::string> ReadSteps(const RepeatedPtrField<std::string>& from) {
  std::vector<std::string> steps;
  for (int i = 0; i < std::min(from.size(), kListMax); ++i) steps.push_back(Printable(from[i]));
  return steps;
}

std::vector<Candidate> ReadCandidates(
    const RepeatedPtrField<v1::FailoverExplanation::Candidate>& from) {
  std::vector<Candidate> candidates;
  for (int i = 0; i < std::min(from.size(), kListMax); ++i)
    ReadProto(from[i], candidates.emplace_back());
  return candidates;
}

}  // namespace

VIGIL_PROTO_FIELDS(v1::Opinion, F(master_down), F(epoch), F(master, ReadMasterName))
VIGIL_PROTO_FIELDS(v1::HandoverRequest, F(epoch), F(target))
VIGIL_PROTO_FIELDS(v1::WitnessVote, F(quorum),
                   AS(valid_ms, valid_for, ReadValidity, WriteMs<uint32_t>), F(supported),
                   F(master), F(recovery), F(addressee), F(ousted), F(refusing), F(exited))
VIGIL_PROTO_FIELDS(v1::Ping, F(epoch), F(opinion), F(introduction), F(awaited), F(handover),
                   F(reported), F(founders, ReadFounders, WriteFounders),
                   F(address, replication::ReadWord), F(witness_vote),
                   F(claimed_by, replication::ReadWord), F(quiet))
VIGIL_PROTO_FIELDS(v1::VoteRequest, F(pre), F(number))
VIGIL_PROTO_FIELDS(v1::Question, F(group), F(from), F(id), F(to), F(protocol), F(leap),
                   F(caches_only), ONE_OF(ping, value.body, Ping),
                   ONE_OF(vote, value.body, VoteRequest),
                   ONE_OF(fence, value.body, replication::FenceRequest),
                   ONE_OF(promote, value.body, replication::PromoteRequest),
                   ONE_OF(replica_of, value.body, replication::ReplicaOfRequest))

VIGIL_PROTO_FIELDS(
    v1::FailoverExplanation, AS(epoch, report.epoch), AS(leader, report.leader, Printable),
    AS(old_master, report.old_master, Printable), AS(new_master, report.new_master, Printable),
    AS(age_ns, age, ReadNs, absl::ToInt64Nanoseconds),
    AS(took_ns, report.took, ReadNs, absl::ToInt64Nanoseconds), AS(cause, report.cause, Printable),
    AS(candidates, report.candidates, ReadCandidates), AS(steps, report.steps, ReadSteps))
VIGIL_PROTO_FIELDS(v1::Pong, F(view), F(epoch), F(opinion), AS(version, profile.version, Printable),
                   AS(labels, profile.labels, ReadLabels),

                   F(failover), AS(link_down_ms, link_down, ReadLinkDown, WriteMs<uint64_t>),
                   F(doubts), F(note, Printable))
VIGIL_PROTO_FIELDS(v1::VoteReply, F(granted), F(epoch), F(voter), F(refusal))
VIGIL_PROTO_FIELDS(v1::Answer, ONE_OF(pong, value, Pong), ONE_OF(vote, value, VoteReply),
                   ONE_OF(fence, value, replication::FenceReply),
                   ONE_OF(promote, value, replication::PromoteReply),
                   ONE_OF(replica_of, value, replication::ReplicaOfReply))

void ToProto(const Question& from, v1::Question* to) { WriteProto(from, *to); }
void ToProto(const Answer& from, v1::Answer* to) { WriteProto(from, *to); }

absl::StatusOr<Question> FromProto(const v1::Question& from) {
  if (absl::Status s = Check(from); !s.ok()) return s;
  Question to;
  ReadProto(from, to);
  return to;
}

absl::StatusOr<Answer> FromProto(const v1::Answer& from) {
  if (absl::Status s = Check(from); !s.ok()) return s;
  Answer to;
  ReadProto(from, to);
  return to;
}

}  // namespace vigil::sentinel

#undef ONE_OF
#undef AS
#undef F
