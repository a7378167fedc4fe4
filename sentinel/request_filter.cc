#include "sentinel/request_filter.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {
namespace {

// Bounds the number of refused callers that are remembered, because a caller can make up names.
constexpr size_t kAnnouncedMax = 16;

// Returns false if the request is for an epoch whose election the caller did not win.
bool IsForItsOwnEpoch(const Question& question) {
  return std::visit(
      [&](const auto& request) {
        if constexpr (requires { request.epoch.leader; }) {
          return request.epoch.leader == question.id;
        } else {
          return true;
        }
      },
      question.body);
}

// Returns true if a forced recovery has removed the caller. A known name is not enough, because a
// lost member's name may have been given to another node.
bool IsExpelled(const Question& question, const Topology& topology) {
  const replication::Configuration& members = topology.configuration();
  if (!members.recovery) return false;
  const auto& view = topology.Find(question.from)->view;
  return view.has_value() && view->id == question.id
             ? Expels(members, *view)
             : !IsMember(members, question.from, question.id);
}

}  // namespace

std::string RequestFilter::Objection(const Question& question) const {
  if (const std::string why = replication::ProtocolRefusal(question.protocol); !why.empty())
    return absl::StrCat("is of another version: ", why);
  if (question.group != options_.group) {
    return absl::StrCat("is of group \"", question.group, "\", not \"", options_.group, "\"");
  }
  if (question.caches_only != options_.caches_only) {
    return question.caches_only ? "is a CacheNode, and this is a group of ordinary nodes"
                                : "is an ordinary node, and this is a group of CacheNodes";
  }
  if (!question.to.empty() && question.to != options_.name) {
    return absl::StrCat("means to reach '", question.to, "', and this is '", options_.name, "'");
  }
  if (question.from == options_.name ||
      (TopicOf(question.body) != Topic::kPing && topology_.Find(question.from) == nullptr)) {
    return "is not another member of this group";
  }
  if (TopicOf(question.body) != Topic::kPing && IsExpelled(question, topology_))
    return "is of the group as it was before a forced recovery";
  if (TopicOf(question.body) != Topic::kPing && topology_.IsRival(question.leap))
    return "held an unclean election while the group had a quorum without it";
  if (!IsForItsOwnEpoch(question)) return "sent a request for an epoch that another node leads";
  return {};
}

void RequestFilter::Announce(const Question& question, const std::string& text) {
  if (announced_.size() < kAnnouncedMax && announced_.insert(question.from).second)
    outbox_.Announce(event_names::kRequestRejected, text);
}

absl::Status RequestFilter::Check(const Question& question) {
  const std::string objection = Objection(question);
  if (objection.empty()) return absl::OkStatus();
  const std::string text = absl::StrCat(question.from, " ", objection);
  Announce(question, text);
  return absl::PermissionDeniedError(text);
}

// Returns true if the caller may run on a copy of a member's data_dir: it calls from a new address,
// and the member's old address does not count as down yet.
bool RequestFilter::Doubts(const Question& ping) {
  const std::string& address = std::get<Ping>(ping.body).address;
  const Instance* const original = topology_.Find(ping.from);
  if (address.empty() || original == nullptr || original->sdown) return false;
  const auto& view = original->view;
  const bool doubts = view ? view->id == ping.id && view->address != address
                           : topology_.IsRecorded(ping.id) && original->address != address;
  if (doubts) {
    Announce(ping, absl::StrCat(ping.from, " calls from ", address, ", and has no vote until ",
                                original->address, " is down (was its data_dir copied?)"));
  }
  return doubts;
}

}  // namespace vigil::sentinel
