#include "vigil/server/placement/placement_state.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace vigil::redis {

std::string PlacementState::Encode() const {
  return absl::StrCat(
      "# Written by vigil-server.\nname ", Quoted(name), "\naddress ",
      Quoted(address), "\nmaster ", Quoted(master), "\nfile-master ",
      Quoted(file_master), "\nordered ", ordered ? "yes" : "no", "\nvoted ",
      voted ? "yes" : "no", "\nundecided ", undecided ? "yes" : "no",
      follows_redis ? "\nfollows-redis yes\n" : "\n",
      established ? "established yes\n" : "", "superseded-by ",
      Quoted(superseded_by), "\ndown-after ", absl::FormatDuration(down_after),
      "\n");
}

absl::StatusOr<PlacementState> PlacementState::Decode(const ConfigFile& file) {
  const auto lines = SplitLines(file);
  if (!lines.ok()) return lines.status();
  PlacementState state;
  for (const ConfigLine& line : *lines) {
    if (line.values.size() != 1) return line.Error("wrong number of arguments");
    const std::string& value = line.values[0];
    if (line.name == "name") {
      state.name = value;
    } else if (line.name == "address") {
      state.address = value;
    } else if (line.name == "master") {
      state.master = value;
    } else if (line.name == "file-master") {
      state.file_master = value;
    } else if (line.name == "ordered") {
      state.ordered = value == "yes";
    } else if (line.name == "undecided") {
      state.undecided = value == "yes";
    } else if (line.name == "follows-redis") {
      state.follows_redis = value == "yes";
    } else if (line.name == "established") {
      state.established = value == "yes";
    } else if (line.name == "superseded-by") {
      state.superseded_by = value;
    } else if (line.name == "down-after") {
      if (!absl::ParseDuration(value, &state.down_after))
        return line.Error("no time");
    } else if (line.name == "voted") {
      state.voted = value == "yes";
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
