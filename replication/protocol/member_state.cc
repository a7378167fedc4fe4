#include "replication/protocol/member_state.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "replication/protocol/text.h"

namespace vigil::replication {
namespace {

constexpr std::string_view kFormat = "vigil-member 1\n";

// Parses one "word value..." line into `state` or `history`. Returns false if the line is unknown
// or malformed.
bool ReadLine(const std::vector<std::string>& words, MemberState& state,
              std::vector<History::Entry>& history) {
  const std::string& word = words[0];
  // Both keywords add an epoch to the history. "takeover" also sets History::Entry::leap, which
  // marks an unclean election whose electors may have missed a membership change.
  if ((word == "epoch" || word == "takeover") && words.size() == 3) {
    const auto epoch = ParseEpoch(words[1]);
    const auto first = ParseNumber(words[2]);
    if (!epoch || !first) return false;
    history.push_back({*epoch, *first, word == "takeover"});
    return true;
  }
  if (word == "build" && words.size() == 3) {
    const auto protocol = ParseNumber(words[1]), since = ParseNumber(words[2]);
    if (!protocol || *protocol > UINT32_MAX || !since) return false;
    state.build_protocol = static_cast<uint32_t>(*protocol);
    state.build_since = {static_cast<int64_t>(*since)};
    return true;
  }
  if (words.size() != 2) return false;
  const std::string& value = words[1];
  if (word == "group") {
    state.group = value;
  } else if (word == "name") {
    state.name = value;
  } else if (word == "boot") {
    state.boot = value;
  } else if (word == "formed") {
    state.formed = value == "1";
  } else if (word == "old_copy") {
    state.old_copy = value == "1";
  } else if (word == "expelled") {
    state.expelled = value == "1";
  } else if (word == "unverified") {
    state.unverified = value == "1";
  } else if (word == "promise") {
    const auto epoch = ParseEpoch(value);
    if (!epoch) return false;
    state.promise = *epoch;
  } else if (word == "id" || word == "lineage") {
    const auto number = ParseHex(value);
    if (!number) return false;
    if (word == "id") state.id = NodeId{*number};
    if (word == "lineage") state.lineage = Lineage{*number};
  } else {
    return false;
  }
  return true;
}

// Parses the sections that begin with "configuration <index>" or "appending <after>".
absl::Status ReadConfigurations(std::string_view text, MemberState& state) {
  std::vector<ConfigurationLog::Entry> entries;
  while (!text.empty()) {
    const size_t line_end = text.find('\n');
    if (line_end == std::string_view::npos) break;
    const auto lines = SplitLines(text.substr(0, line_end));
    text.remove_prefix(line_end + 1);
    if (lines.empty() || lines[0].size() != 2) break;
    const auto& words = lines[0];
    const auto at = ParseNumber(words[1]);
    const size_t next = std::min(text.find("\nconfiguration "), text.find("\nappending "));
    const size_t size = next == std::string_view::npos ? text.size() : next + 1;
    auto configuration = DecodeConfiguration(text.substr(0, size));
    if (!configuration.ok()) return configuration.status();
    text.remove_prefix(size);
    if (!at.has_value() || state.appending.has_value()) break;
    if (words[0] == "configuration") {
      entries.push_back({*at, *std::move(configuration)});
    } else if (words[0] == "appending") {
      state.appending = {*at, *std::move(configuration)};
    } else {
      break;
    }
    if (text.empty()) {
      state.configurations = ConfigurationLog(std::move(entries));
      return absl::OkStatus();
    }
  }
  return absl::DataLossError("member state: no configuration");
}

}  // namespace

std::string EncodeMemberState(const MemberState& state) {
  std::string text(kFormat);
  absl::StrAppend(&text, "group ", state.group, "\nname ", state.name);
  absl::StrAppend(&text, "\nid ", ToString(state.id));
  absl::StrAppend(&text, "\nlineage ", ToString(state.lineage));
  absl::StrAppend(&text, "\npromise ", ToString(state.promise));
  absl::StrAppend(&text, "\nformed ", state.formed ? 1 : 0);
  if (state.old_copy) absl::StrAppend(&text, "\nold_copy 1\nexpelled ", state.expelled ? 1 : 0);
  if (state.unverified) absl::StrAppend(&text, "\nunverified 1");
  absl::StrAppend(&text, "\nbuild ", state.build_protocol, " ",
                  static_cast<uint64_t>(state.build_since.ms));
  absl::StrAppend(&text, "\nboot ", state.boot, "\n");
  for (const History::Entry& entry : state.history.entries()) {
    absl::StrAppend(&text, entry.leap ? "takeover " : "epoch ", ToString(entry.epoch), " ",
                    entry.first_index, "\n");
  }
  // The configurations come last, because each of them spans several lines.
  for (const auto& [index, configuration] : state.configurations.entries()) {
    absl::StrAppend(&text, "configuration ", index, "\n", EncodeConfiguration(configuration));
  }
  if (state.appending.has_value()) {
    absl::StrAppend(&text, "appending ", state.appending->after, "\n",
                    EncodeConfiguration(state.appending->configuration));
  }
  return text;
}

absl::StatusOr<MemberState> DecodeMemberState(std::string_view bytes) {
  constexpr std::string_view kTail = "\nconfiguration";
  const size_t tail = bytes.find(kTail);
  if (!bytes.starts_with(kFormat) || tail == std::string_view::npos) {
    return absl::DataLossError("member state: corrupt, or of another format");
  }
  MemberState state;
  std::vector<History::Entry> history;
  for (const auto& words : SplitLines(bytes.substr(kFormat.size(), tail - kFormat.size()))) {
    if (!ReadLine(words, state, history)) {
      return absl::DataLossError(absl::StrCat("member state: bad line '", words[0], "'"));
    }
  }
  state.history = History(std::move(history));
  if (absl::Status read = ReadConfigurations(bytes.substr(tail + 1), state); !read.ok()) {
    return read;
  }
  if (!state.id || state.group.empty() || state.name.empty() || state.boot.empty()) {
    return absl::DataLossError("member state: no identity");
  }
  return state;
}

}  // namespace vigil::replication
