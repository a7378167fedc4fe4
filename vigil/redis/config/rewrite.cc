#include "vigil/redis/config/rewrite.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace vigil::redis {
namespace rewrite {
namespace {

using Words = std::vector<std::string>;

// The prefixes of the comment lines in which a server records its KnownServers (rewrite.h).
constexpr char kVotersNote[] = "#known-servers";  // Followed by HOST:PORT ... NAME ...
constexpr char kMasterNote[] = "#last-master";    // Followed by HOST:PORT.

std::string LineOf(Words words) {
  for (std::string& word : words) {
    if (word.empty() || word.find_first_of(" '") != word.npos ||
        Quoted(word).size() != word.size() + 2)
      word = Quoted(word);
  }
  return absl::StrJoin(words, " ");
}

// Returns the key of `line`, which is its words in canonical spelling. A line about a monitored
// master becomes {"monitor", NAME, OPTION, ...}, so that all lines about one master share a prefix.
Words KeyOf(absl::string_view line) {
  Words words = SplitWords(std::string(absl::StripAsciiWhitespace(line))).value_or(Words{});
  if (words.empty()) return {""};
  absl::AsciiStrToLower(&words[0]);
  if (const Directive* const known = FindDirective(words[0])) words[0] = known->name;
  if (words[0] != "sentinel" || words.size() < 3) return words;
  absl::AsciiStrToLower(&words[1]);
  if (words.size() == 3) return words;
  const std::string option = Is(words[1], "known-slave") ? "known-replica" : words[1];
  words[0] = "monitor";
  words[1] = std::exchange(words[2], option);
  return words;
}

// Removes the lines whose key begins with `key`, and returns true if there were any. If `words` is
// not empty, it replaces the last removed line. The new line goes to the end of the file instead if
// no line was removed, or if a later include could override the new line.
bool Put(std::string& text, const Words& key, const Words& words = {}) {
  const std::string end = text.ends_with("\r\n") ? "\r\n" : "\n";
  if (text.ends_with('\n')) text.pop_back();
  std::string kept;
  size_t place = kept.npos;
  bool found = false;
  for (const auto line : absl::StrSplit(text, '\n')) {
    const Words own = KeyOf(line);
    if (std::ranges::mismatch(key, own).in1 == key.end()) {
      found = true;
      place = kept.size();
    } else if (!text.empty()) {
      if (own[0] == "include" && key.back() != "monitor") place = kept.npos;
      absl::StrAppend(&kept, line, "\n");
    }
  }
  if (!words.empty()) kept.insert(std::min(place, kept.size()), LineOf(words) + end);
  text = std::move(kept);
  return found;
}

bool Has(std::string text, const Words& key) { return Put(text, key); }

// Parses `source` as the next startup would. `T` is Config or SentinelConfig. The arguments `more`
// are passed to T::Read().
template <typename T>
absl::StatusOr<T> ReadBack(const ConfigSource& source, auto... more) {
  Faults faults;
  ConfigLines lines = SplitLines(source.file, faults);
  lines.insert(lines.end(), source.command_line.begin(), source.command_line.end());
  auto config = T::Read(ExpandIncludes(lines, source.read, faults), more...);
  return faults.status().ok() ? config : faults.status();
}

// Returns the new configuration line of each user that differs between `from` and `to`, by user
// name. The line is empty for a deleted user.
std::map<std::string, Words> ChangedUsers(const acl::UserMap& from, const acl::UserMap& to) {
  std::map<std::string, Words> changed;
  for (const auto& [name, user] : from) {
    if (!to.contains(name)) changed[name] = {};
  }
  for (const auto& [name, user] : to) {
    if (!from.contains(name) || from.at(name)->Line() != user->Line())
      changed[name] = absl::StrSplit(user->Line(), ' ');
  }
  return changed;
}

std::map<std::string, std::string> OptionsOf(const MonitorConfig& monitor) {
  const auto in_ms = [](absl::Duration time) {
    return absl::StrCat(absl::ToInt64Milliseconds(time));
  };
  return {{"down-after-milliseconds", in_ms(monitor.down_after)},
          {"failover-timeout", in_ms(monitor.failover_timeout)},
          {"auth-user", monitor.auth_user},
          {"auth-pass", monitor.auth_pass},
          {"notification-script", monitor.notification_script},
          {"client-reconfig-script", monitor.client_reconfig_script}};
}

// Returns the keys (see KeyOf) of the known-replica and known-sentinel lines of `monitor`.
std::set<Words> KnownOf(const MonitorConfig& monitor) {
  std::set<Words> keys;
  for (const Endpoint& at : monitor.servers) {
    if (at != monitor.servers[0])
      keys.insert({"monitor", monitor.name, "known-replica", at.host, absl::StrCat(at.port)});
  }
  for (const auto& [id, at] : monitor.sentinels)
    keys.insert({"monitor", monitor.name, "known-sentinel", at.host, absl::StrCat(at.port), id});
  return keys;
}

// Adds `sentinel resolve-hostnames yes` if `host` is a host name. Redis refuses a file that has a
// host name but lacks this line.
void AllowHost(std::string& text, const std::string& host) {
  if (Endpoint{host}.has_host_name())
    Put(text, {"sentinel", "resolve-hostnames"}, {"sentinel", "resolve-hostnames", "yes"});
}

void PutKnown(std::string& text, const std::set<Words>& old, const std::set<Words>& now) {
  for (const Words& key : old) {
    if (!now.contains(key)) Put(text, key);
  }
  for (const Words& key : now) {
    if (old.contains(key)) continue;
    Words line = {"sentinel", key[2], key[1]};
    line.insert(line.end(), key.begin() + 3, key.end());
    AllowHost(text, key[3]);
    Put(text, key, line);
  }
}

void PutOptions(std::string& text, const MonitorConfig& old, const MonitorConfig& now) {
  for (const auto& [option, value] : OptionsOf(now)) {
    if (value == OptionsOf(old).at(option)) continue;
    Put(text, {"monitor", now.name, option},
        value.empty() ? Words{} : Words{"sentinel", option, now.name, value});
  }
}

// Updates the lines of one monitored master from `old` to `now`. `old.servers` is empty if the
// master is new.
void PutMonitor(std::string& text, const MonitorConfig& old, const MonitorConfig& now) {
  const std::string& name = now.name;
  const Endpoint& master = now.servers[0];
  const std::string port = absl::StrCat(master.port);
  const bool moved = old.servers.empty() || old.servers[0] != master;
  if (moved || old.quorum != now.quorum) {
    Put(text, {"monitor", name, "quorum"});
    Put(text, {"monitor", name, "monitor"},
        {"sentinel", "monitor", name, master.host, port, absl::StrCat(now.quorum)});
  }
  if (moved) AllowHost(text, master.host);
  PutKnown(text, KnownOf(old), KnownOf(now));
  PutOptions(text, old, now);
}

}  // namespace
}  // namespace rewrite

absl::StatusOr<std::string> RewriteConfig(const Config& present, ConfigSource source) {
  std::string& text = source.file.text;
  const auto read_back = [&] { return rewrite::ReadBack<Config>(source, source.sentinel); };
  auto next = read_back();
  if (!next.ok()) return next.status();
  for (const std::string& name : present.set_by_command) {
    if (next->Text(name) != present.Text(name))
      rewrite::Put(text, {name}, {name, present.Text(name)});
  }
  if (next = read_back(); !next.ok()) return next.status();
  if (!next->Text("aclfile").empty()) return text;
  for (const auto& [name, line] : rewrite::ChangedUsers(next->users, present.users))
    rewrite::Put(text, {"user", name}, line);
  if (next = read_back(); !next.ok()) return next.status();
  if (next->Text("requirepass") == present.Text("requirepass") &&
      rewrite::ChangedUsers(next->users, present.users).empty())
    return text;
  return absl::InvalidArgumentError(
      "requirepass, an included file or the command line would give the next start other users or "
      "passwords");
}

absl::StatusOr<std::string> RewriteMonitors(const SentinelConfig& present, ConfigSource source) {
  std::string& text = source.file.text;
  const auto before = rewrite::ReadBack<SentinelConfig>(source);
  if (!before.ok()) return before.status();
  for (const MonitorConfig& old : before->monitors) {
    const auto now = std::ranges::find(present.monitors, old.name, &MonitorConfig::name);
    if (!rewrite::Has(text, {"monitor", old.name, "monitor"})) {
      if (now != present.monitors.end()) rewrite::PutOptions(text, old, *now);
    } else if (now != present.monitors.end()) {
      rewrite::PutMonitor(text, old, *now);
    } else {
      rewrite::Put(text, {"monitor", old.name});
    }
  }
  for (const MonitorConfig& now : present.monitors) {
    if (!std::ranges::count(before->monitors, now.name, &MonitorConfig::name))
      rewrite::PutMonitor(text, {}, now);
  }
  if (before->id.empty() && !present.id.empty())
    rewrite::Put(text, {"sentinel", "myid"}, {"sentinel", "myid", present.id});
  const auto after = rewrite::ReadBack<SentinelConfig>(source);
  if (!after.ok()) return after.status();
  return text;
}

absl::StatusOr<std::string> RewriteGlobals(const SentinelConfig& present,
                                           const std::vector<std::string>& options,
                                           ConfigSource source) {
  const auto values = present.Globals();
  for (const std::string& option : options) {
    rewrite::Put(source.file.text, {"sentinel", option}, {"sentinel", option, values.at(option)});
  }
  const auto next = rewrite::ReadBack<SentinelConfig>(source);
  if (!next.ok()) return next.status();
  for (const std::string& option : options) {
    if (next->Globals().at(option) != values.at(option))
      return absl::InvalidArgumentError("the command line overrides this setting");
  }
  return source.file.text;
}

absl::StatusOr<std::string> CheckMonitorSaved(const SentinelConfig& present,
                                              const std::string& name, bool is_new,
                                              const ConfigSource& source) {
  const auto next = rewrite::ReadBack<SentinelConfig>(source);
  if (!next.ok()) return next.status();
  const auto settings = [&](const SentinelConfig& config) {
    std::map<std::string, std::string> all;
    for (const MonitorConfig& monitor : config.monitors) {
      if (monitor.name != name) continue;
      all = rewrite::OptionsOf(monitor);
      all["quorum"] = absl::StrCat(monitor.quorum);
      if (is_new) all["address"] = monitor.servers[0].ToString();
    }
    return all;
  };
  if (settings(*next) == settings(present)) return source.file.text;
  return absl::InvalidArgumentError("an included file or the command line overrides this setting");
}

absl::StatusOr<std::string> RewriteRole(const std::optional<Endpoint>& master,
                                        const KnownServers& known, ConfigSource source) {
  rewrite::Words line, note;
  if (master) line = {"replicaof", master->host, absl::StrCat(master->port)};
  if (!known.voters.empty()) {
    note = {rewrite::kVotersNote};
    note.insert(note.end(), known.voters.begin(), known.voters.end());
    note.insert(note.end(), known.names.begin(), known.names.end());
  }
  rewrite::Put(source.file.text, {"replicaof"}, line);
  rewrite::Put(source.file.text, {rewrite::kVotersNote}, note);
  rewrite::Put(source.file.text, {rewrite::kMasterNote},
               known.last_master.empty() ? rewrite::Words{}
                                         : rewrite::Words{rewrite::kMasterNote, known.last_master});
  const auto next = rewrite::ReadBack<Config>(source, /*sentinel=*/false);
  if (!next.ok()) return next.status();
  if (next->replicaof() == master) return source.file.text;
  return absl::InvalidArgumentError("an included file or the command line has another replicaof");
}

KnownServers NotedServers(const std::string& text) {
  KnownServers known;
  for (const auto line : absl::StrSplit(text, '\n')) {
    const rewrite::Words key = rewrite::KeyOf(line);
    if (key[0] == rewrite::kMasterNote) known.last_master = key.back();
    if (key[0] != rewrite::kVotersNote) continue;
    const std::vector<std::string> words =
        absl::StrSplit(line, absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
    for (size_t i = 1; i < words.size(); ++i) {
      if (const auto voter = Endpoint::Parse(words[i])) {
        known.voters.push_back(voter->ToString());
      } else {
        known.names.push_back(words[i]);
      }
    }
  }
  return known;
}

}  // namespace vigil::redis
