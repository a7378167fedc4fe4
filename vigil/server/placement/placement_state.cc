#include "vigil/server/placement/placement_state.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace vigil::redis {

namespace {

constexpr std::pair<const char*, std::string PlacementState::*> kTexts[] = {
    {"name", &PlacementState::name},
    {"address", &PlacementState::address},
    {"master", &PlacementState::master},
    {"file-master", &PlacementState::file_master},
    {"superseded-by", &PlacementState::superseded_by}};
constexpr std::pair<const char*, bool PlacementState::*> kFlags[] = {
    {"ordered", &PlacementState::ordered},
    {"voted", &PlacementState::voted},
    {"replicated", &PlacementState::replicated},
    {"undecided", &PlacementState::undecided},
    {"detached", &PlacementState::detached},
    {"follows-redis", &PlacementState::follows_redis},
    {"established", &PlacementState::established}};

}  // namespace

std::string PlacementState::Encode() const {
  std::string text = "# Written by vigil-server.\n";
  for (const auto& [key, member] : kTexts)
    absl::StrAppend(&text, key, " ", Quoted(this->*member), "\n");
  for (const auto& [key, member] : kFlags) {
    if (this->*member) absl::StrAppend(&text, key, " yes\n");
  }
  return text + "down-after " + absl::FormatDuration(down_after) + "\n";
}

absl::StatusOr<PlacementState> PlacementState::Decode(const ConfigFile& file) {
  const auto lines = SplitLines(file);
  if (!lines.ok()) return lines.status();
  PlacementState state;
  for (const ConfigLine& line : *lines) {
    if (line.values.size() != 1) return line.Error("wrong number of arguments");
    const std::string& value = line.values[0];
    const auto is_it = [&](const auto& field) {
      return line.name == field.first;
    };
    if (auto* text = std::ranges::find_if(kTexts, is_it);
        text != std::end(kTexts)) {
      state.*text->second = value;
    } else if (auto* flag = std::ranges::find_if(kFlags, is_it);
               flag != std::end(kFlags)) {
      state.*flag->second = value == "yes";
    } else if (line.name == "down-after") {
      if (!absl::ParseDuration(value, &state.down_after))
        return line.Error("no time");
    } else if (!line.name.starts_with("successor")) {  // of version 0.2
      return line.Error("unknown; was it written by a newer version?");
    }
  }
  if (state.name.empty() || !Endpoint::Parse(state.address))
    return absl::DataLossError(file.path + " does not name this server");
  return state;
}

std::string NodeNameOf(const std::string& machine, const Endpoint& address) {
  // A host name stays with its server, also in a container that is made anew.
  std::string name =
      address.has_host_name() ? address.host : machine + "-" + address.host;
  std::ranges::replace_if(
      name,
      [](char c) { return !absl::ascii_isalnum(c) && c != '.' && c != '-'; },
      '_');
  if (constexpr size_t kBytesMax = 58;
      name.size() > kBytesMax) {  // 64 with the port
    uint32_t hash = 2166136261;   // FNV-1a, which no version changes
    for (const unsigned char c : name) hash = (hash ^ c) * 16777619;
    name = absl::StrCat(name.substr(0, kBytesMax - 8), absl::Hex(hash));
  }
  return absl::StrCat(name, "-", address.port);
}

}  // namespace vigil::redis
