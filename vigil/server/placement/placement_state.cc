#include "vigil/server/placement/placement_state.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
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

// In the order of the values. The first value has no line, and each other one the line "WORD yes".
constexpr std::string_view kIntents[] = {"", "undecided", "ordered",
                                         "founds-for-redis", "follows-redis"};
constexpr std::string_view kCompanies[] = {"", "detached", "replicated",
                                           "voted"};

std::string LineOf(std::span<const std::string_view> words, auto value) {
  const auto index = static_cast<size_t>(value);
  return index == 0 ? "" : std::string(words[index]) + " yes\n";
}

// A file that was last written before version 0.4 may have several lines for a value. The first
// one counts.
template <typename Enum>
bool ReadLine(std::span<const std::string_view> words, const ConfigLine& line,
              Enum& value) {
  const auto word = std::ranges::find(words, line.name);
  if (word == words.end()) return false;
  if (value == Enum{}) value = static_cast<Enum>(word - words.begin());
  return true;
}

}  // namespace

std::string PlacementState::Encode() const {
  std::string text = "# Written by vigil-server.\n";
  for (const auto& [key, member] : kTexts)
    absl::StrAppend(&text, key, " ", Quoted(this->*member), "\n");
  for (const std::string& peer : peers)
    absl::StrAppend(&text, "peer ", Quoted(peer), "\n");
  return absl::StrCat(text, LineOf(kIntents, intent),
                      LineOf(kCompanies, company), LineOf(kHistories, history),
                      "down-after ", absl::FormatDuration(down_after), "\n");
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
    } else if (line.name == "peer") {
      state.peers.push_back(value);
    } else if (line.name == "down-after") {
      if (!absl::ParseDuration(value, &state.down_after))
        return line.Error("no time");
    } else if (!ReadLine(kIntents, line, state.intent) &&
               !ReadLine(kCompanies, line, state.company) &&
               !ReadLine(kHistories, line, state.history) &&
               !line.name.starts_with("successor")) {  // likewise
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
