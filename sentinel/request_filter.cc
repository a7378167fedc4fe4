#include "sentinel/request_filter.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {
namespace {

// Anyone can make up names.
constexpr size_t kAnnouncedMax = 16;

// A leader may send requests only for the epoch that it won itself.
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

// The caller's name is in use, but it may be a lost member's, given to another.
bool IsExpelled(const Question& question, const Topology& topology) {
  const replication::Configuration& members = topology.configuration();
  if (!members.recovery) return false;
  const auto& view = topology.Find(question.from)->view;
  return view.has_value() && view->id == question.id
             ? Expels(members, *view)
             : !IsMember(members, question.from, question.id);
}

// Whether the caller's identity answers at another address. A copy of a member's directory
// whose pings are refused finds no master to acknowledge to, and no quorum to stand before. A
// member that has moved waits until its old address is down: one failed ping proves nothing.
bool IsCopy(const Question& question, const Topology& topology) {
  const auto* const ping = std::get_if<Ping>(&question.body);
  const Instance* const original = topology.Find(question.from);
  if (ping == nullptr || ping->address.empty() || original == nullptr ||
      original->sdown)
    return false;
  const auto& view = original->view;
  return view ? view->id == question.id && view->address != ping->address
              : topology.IsRecorded(question.id) &&
                    original->address != ping->address;
}

}  // namespace

std::string RequestFilter::Objection(const Question& question) const {
  if (const std::string why = replication::ProtocolRefusal(question.protocol);
      !why.empty())
    return absl::StrCat("is of another version: ", why);
  if (question.group != options_.group) {
    return absl::StrCat("is of group \"", question.group, "\", not \"",
                        options_.group, "\"");
  }
  if (!question.to.empty() && question.to != options_.name) {
    return absl::StrCat("means to reach '", question.to, "', and this is '",
                        options_.name, "'");
  }
  const std::string difference =
      replication::Difference(options_.shared_options, question.options);
  if (!difference.empty())
    return absl::StrCat("has other options than this node: ", difference);
  if (question.from == options_.name ||
      (TopicOf(question.body) != Topic::kPing &&
       topology_.Find(question.from) == nullptr)) {
    return "is not another member of this group";
  }
  if (IsCopy(question, topology_))
    return "is known at another address (was its data_dir copied?)";
  if (TopicOf(question.body) != Topic::kPing && IsExpelled(question, topology_))
    return "is of the group as it was before a forced recovery";
  if (TopicOf(question.body) != Topic::kPing &&
      topology_.IsRival(question.leap))
    return "held an unclean election while the group had a quorum without it";
  if (!IsForItsOwnEpoch(question))
    return "sent a request for an epoch that another node leads";
  return {};
}

absl::Status RequestFilter::Check(const Question& question) {
  const std::string objection = Objection(question);
  if (objection.empty()) return absl::OkStatus();
  const std::string text = absl::StrCat(question.from, " ", objection);
  if (announced_.size() < kAnnouncedMax &&
      announced_.insert(question.from).second) {
    outbox_.Announce(event_names::kStranger, text);
  }
  return absl::PermissionDeniedError(text);
}

}  // namespace vigil::sentinel
