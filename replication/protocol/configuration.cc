#include "replication/protocol/configuration.h"

#include <algorithm>
#include <functional>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "replication/protocol/text.h"

namespace vigil::replication {
namespace {

using Members = std::vector<Member>;

// The encoding of an empty address. The single member of a private store has no address.
constexpr char kNoAddress[] = "-";

int CommitQuorum(const Members& members) { return static_cast<int>(members.size()) / 2 + 1; }

int FenceQuorum(const Members& members) {
  return static_cast<int>(members.size()) - CommitQuorum(members) + 1;
}

bool Reach(const Members& members, int quorum, Configuration::Test has) {
  return std::count_if(members.begin(), members.end(), has) >= quorum;
}

uint64_t AgreedOf(const Members& members, absl::FunctionRef<uint64_t(const Member&)> value) {
  if (members.empty()) return 0;
  std::vector<uint64_t> values;
  values.reserve(members.size());
  for (const Member& m : members) values.push_back(value(m));
  const auto nth = values.begin() + (CommitQuorum(members) - 1);
  std::nth_element(values.begin(), nth, values.end(), std::greater<>());
  return *nth;
}

template <typename Match>
const Member* FindIn(const Members& members, Match match) {
  const auto it = std::find_if(members.begin(), members.end(), match);
  return it == members.end() ? nullptr : &*it;
}

void AppendLines(const char* word, const Members& members, std::string& text) {
  for (const Member& m : members) {
    absl::StrAppend(&text, word, " ", m.name, " ", m.address.empty() ? kNoAddress : m.address, " ",
                    ToString(m.id), "\n");
  }
}

Members* ListOf(std::string_view word, Configuration& configuration) {
  if (word == "member") return &configuration.members;
  if (word == "before") return &configuration.before;
  if (word == "reader") return &configuration.readers;
  return nullptr;
}

std::optional<Policy> ParsePolicy(const std::vector<std::string>& words) {
  Policy policy;
  uint64_t mode = 0;
  size_t i = 0;
  for (uint64_t* to : {&mode, &policy.max_memory.value, &policy.max_memory.opened,
                       &policy.spared.value, &policy.spared.opened, &policy.founded_ms}) {
    const auto number = ParseNumber(words[++i]);
    if (!number) return std::nullopt;
    *to = *number;
  }
  if (mode > static_cast<uint64_t>(Mode::kAvailable)) return std::nullopt;
  policy.mode = static_cast<Mode>(mode);
  return policy;
}

std::optional<GroupLimits> ParseLimits(const std::vector<std::string>& words) {
  const GroupLimits limits{ParseNumber(words[1]).value_or(0), ParseNumber(words[2]).value_or(0),
                           ParseNumber(words[3]).value_or(0)};
  if (limits != limits.Clamped()) return std::nullopt;
  return limits;
}

}  // namespace

const Member* Configuration::Find(std::string_view name) const {
  const auto match = [&](const Member& m) { return m.name == name; };
  const Member* found = FindIn(members, match);
  return found != nullptr ? found : FindIn(before, match);
}

const Member* Configuration::Find(NodeId id) const {
  if (!id) return nullptr;
  const auto match = [&](const Member& m) { return m.id == id; };
  const Member* found = FindIn(members, match);
  return found != nullptr ? found : FindIn(before, match);
}

bool Configuration::IsReader(NodeId id) const {
  return std::ranges::count(readers, id, &Member::id) > 0;
}

std::vector<Member> Configuration::voters() const {
  Members all = members;
  for (const Member& m : before) {
    if (std::find(all.begin(), all.end(), m) == all.end()) all.push_back(m);
  }
  return all;
}

std::vector<Member> Configuration::everybody() const {
  Members all = voters();
  all.insert(all.end(), readers.begin(), readers.end());
  return all;
}

bool Configuration::IsCommitQuorum(Test has) const {
  return Reach(members, CommitQuorum(members), has) &&
         (!joint() || Reach(before, CommitQuorum(before), has));
}

bool Configuration::IsFenceQuorum(Test has) const {
  return !members.empty() && Reach(members, FenceQuorum(members), has) &&
         (!joint() || Reach(before, FenceQuorum(before), has));
}

bool Configuration::IsAll(Test has) const {
  return !members.empty() && std::all_of(members.begin(), members.end(), has) &&
         std::all_of(before.begin(), before.end(), has);
}

uint64_t Configuration::Agreed(absl::FunctionRef<uint64_t(const Member&)> value) const {
  const uint64_t agreed = AgreedOf(members, value);
  return joint() ? std::min(agreed, AgreedOf(before, value)) : agreed;
}

Configuration TakenOver(Configuration from, const Member& node, const Epoch& recovery) {
  std::erase_if(from.readers, [&](const Member& each) { return each.name == node.name; });
  ++from.version;
  from.members = {node};
  from.before.clear();
  from.recovery = recovery;
  from.taken_over = true;
  return from;
}

bool SameMembers(const Configuration& a, const Configuration& b) {
  return a.size() == b.size() &&
         std::all_of(a.members.begin(), a.members.end(), [&](const Member& m) {
           const Member* other = b.Find(m.name);
           return other != nullptr && other->address == m.address;
         });
}

std::string ToString(const Configuration& configuration) {
  std::string text;
  for (const Member& m : configuration.members) {
    absl::StrAppend(&text, text.empty() ? "" : ", ", m.name, " at ", m.address);
  }
  return text;
}

std::string EncodeConfiguration(const Configuration& configuration) {
  std::string text = absl::StrCat("version ", configuration.version, "\n");
  if (configuration.recovery)
    absl::StrAppend(&text, "recovery ", ToString(configuration.recovery), "\n");
  absl::StrAppend(&text, "protocol ", configuration.protocol, "\n");
  if (const std::optional<Policy>& policy = configuration.policy) {
    absl::StrAppend(&text, "policy ", static_cast<int>(policy->mode), " ", policy->max_memory.value,
                    " ", policy->max_memory.opened, " ", policy->spared.value, " ",
                    policy->spared.opened, " ", policy->founded_ms, "\n");
    if (const std::optional<GroupLimits>& limits = policy->limits) {
      absl::StrAppend(&text, "limits ", limits->databases, " ", limits->max_key_bytes, " ",
                      limits->max_value_bytes, "\n");
    }
  }
  if (configuration.taken_over) text += "taken_over\n";
  AppendLines("member", configuration.members, text);
  AppendLines("before", configuration.before, text);
  AppendLines("reader", configuration.readers, text);
  return text;
}

absl::StatusOr<Configuration> DecodeConfiguration(std::string_view bytes) {
  Configuration configuration;
  for (const auto& words : SplitLines(bytes)) {
    Members* list = ListOf(words[0], configuration);
    if (words.size() == 2 && words[0] == "version") {
      const auto version = ParseNumber(words[1]);
      if (!version) return absl::DataLossError("configuration: bad version");
      configuration.version = *version;
    } else if (words.size() == 2 && words[0] == "recovery") {
      const auto epoch = ParseEpoch(words[1]);
      if (!epoch || !*epoch) return absl::DataLossError("configuration: bad recovery");
      configuration.recovery = *epoch;
    } else if (words.size() == 2 && words[0] == "protocol") {
      const auto protocol = ParseNumber(words[1]);
      if (!protocol || *protocol > UINT32_MAX)
        return absl::DataLossError("configuration: bad protocol");
      configuration.protocol = static_cast<uint32_t>(*protocol);
    } else if (words.size() == 7 && words[0] == "policy") {
      if (!(configuration.policy = ParsePolicy(words)))
        return absl::DataLossError("configuration: bad policy");
    } else if (words.size() == 4 && words[0] == "limits") {
      if (!configuration.policy || !(configuration.policy->limits = ParseLimits(words)))
        return absl::DataLossError("configuration: bad limits");
    } else if (words.size() == 1 && words[0] == "taken_over") {
      configuration.taken_over = true;
    } else if (words.size() == 4 && list != nullptr) {
      const auto id = ParseHex(words[3]);
      if (!id) return absl::DataLossError("configuration: bad member id");
      list->push_back({words[1], words[2] == kNoAddress ? "" : words[2], NodeId{*id}});
    } else {
      return absl::DataLossError("configuration: unknown line");
    }
  }
  // Reject a configuration without members, unless it has version 0. A joining node stores such a
  // configuration until it learns the members.
  if (configuration.members.empty() && (configuration.version > 0 || bytes.empty())) {
    return absl::DataLossError("configuration: no members");
  }
  return configuration;
}

}  // namespace vigil::replication
