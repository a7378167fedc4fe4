#include "vigil/server/placement/placement_state.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "vigil/redis/config/endpoint.h"

namespace vigil::redis {
namespace {

// Version 0.6 rewrites the file only when the state changes, so its folder may still have a file of
// any earlier version. Some lines of such a file begin with this prefix, and are not comments.
constexpr char kLinePrefix[] = "\n#+ ";

// The names of lines that only such a file has.
constexpr std::string_view kObsolete[] = {"undecided", "follows-redis", "detached",
                                          "voted",     "replicated",    "young",
                                          "loaded",    "restored",      "established"};

// Other lines whose names begin with "successor" are obsolete, too.
constexpr char kAwaitedMasterLine[] = "successor-to-await";

}  // namespace

std::string PlacementState::Encode() const {
  std::string text = absl::StrCat("# Written by vigil-server.\nname ", Quoted(name), "\naddress ",
                                  Quoted(address), "\nmaster ", Quoted(master), "\nfile-master ",
                                  Quoted(file_master), "\nsuperseded-by ", Quoted(superseded_by),
                                  "\noperators-master ", Quoted(operators_master));
  if (!awaited_master.empty())
    absl::StrAppend(&text, "\n", kAwaitedMasterLine, " ", Quoted(awaited_master));
  if (backup_ms != 0) absl::StrAppend(&text, "\nbackup-ms ", backup_ms);
  for (const uint64_t lineage : left) absl::StrAppend(&text, "\nleft ", lineage);
  for (const auto& [peer, at] : peers)
    absl::StrAppend(&text, "\npeer ", Quoted(peer), " ", Quoted(at));
  return absl::StrCat(text, requested ? "\nordered yes" : "", "\ndown-after ",
                      absl::FormatDuration(down_after), "\n");
}

absl::StatusOr<PlacementState> PlacementState::Decode(const ConfigFile& file) {
  const auto lines = SplitLines({file.path, absl::StrReplaceAll(file.text, {{kLinePrefix, "\n"}})});
  if (!lines.ok()) return lines.status();
  PlacementState state;
  const std::map<std::string, std::string*> texts = {{"name", &state.name},
                                                     {"address", &state.address},
                                                     {kAwaitedMasterLine, &state.awaited_master},
                                                     {"file-master", &state.file_master},
                                                     {"operators-master", &state.operators_master},
                                                     {"superseded-by", &state.superseded_by}};
  for (const ConfigLine& line : *lines) {
    if (line.values.empty()) return line.Error("wrong number of arguments");
    const std::string& value = line.values[0];
    if (texts.contains(line.name)) {
      *texts.at(line.name) = value;
    } else if (line.name == "left") {
      if (!absl::SimpleAtoi(value, &state.left.emplace_back())) return line.Error("no number");
    } else if (line.name == "master") {
      state.master = state.operators_master = value;
    } else if (line.name == "peer") {
      state.peers[value] = line.values.size() > 1 ? line.values[1] : "";
    } else if (line.name == "replicated" && state.peers.empty()) {
      // Record an unnamed peer. An old file says that there were replicas, but does not name them.
      state.peers[""] = "";
    } else if (line.name == "ordered" || line.name == "founds-for-redis") {
      state.requested = true;
    } else if (line.name == "backup-ms") {
      if (!absl::SimpleAtoi(value, &state.backup_ms)) return line.Error("no time");
    } else if (line.name == "down-after") {
      if (!absl::ParseDuration(value, &state.down_after)) return line.Error("no time");
    } else if (std::ranges::count(kObsolete, line.name) == 0 &&
               !line.name.starts_with("successor")) {
      return line.Error("unknown; was it written by a newer version?");
    }
  }
  // An old file does not record who set `master`. On a voter it may come from a failover, so do not
  // treat it as an operator's choice.
  if (!state.requested && std::ranges::count(*lines, "voted", &ConfigLine::name) > 0)
    state.operators_master.clear();
  if (state.name.empty() || !Endpoint::Parse(state.address))
    return absl::DataLossError(file.path + " does not name this server");
  return state;
}

}  // namespace vigil::redis
