#include "vigil/cli/redis_comparison.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "vigil/cli/redis_digest.h"

namespace vigil::cli {
namespace {

constexpr size_t kKeysPerRoundTrip = 256;

using InfoLines = std::map<std::string, std::string>;

absl::StatusOr<InfoLines> ReadInfo(redis::RespClient& server,
                                   const std::string& section) {
  const auto info = server.Ask({"INFO", section});
  if (!info.ok()) return info.status();
  InfoLines lines;
  for (const auto line : absl::StrSplit(info->text(), "\r\n")) {
    if (const size_t colon = line.find(':'); colon != line.npos)
      lines.emplace(line.substr(0, colon), line.substr(colon + 1));
  }
  return lines;
}

// From "db0:keys=7,expires=1" it keeps "0" and "keys=7".
absl::StatusOr<InfoLines> ReadKeyCounts(redis::RespClient& server) {
  const auto lines = ReadInfo(server, "keyspace");
  if (!lines.ok()) return lines;
  InfoLines counts;
  for (const auto& [name, value] : *lines) {
    if (name.starts_with("db"))
      counts[name.substr(2)] = value.substr(0, value.find(','));
  }
  return counts;
}

}  // namespace

absl::StatusOr<std::string> InfoField(redis::RespClient& server,
                                      const std::string& name) {
  auto lines = ReadInfo(server, "default");
  if (!lines.ok()) return lines.status();
  return (*lines)[name];
}

absl::StatusOr<uint64_t> RedisComparison::CompareAll() {
  if (absl::Status s = AwaitReplica(); !s.ok()) return s;
  const auto databases = ReadKeyCounts(master_);
  if (!databases.ok()) return databases.status();
  uint64_t keys = 0;
  for (const auto& [database, count] : *databases) {
    if (auto s = master_.Ask({"SELECT", database}).status(); !s.ok()) return s;
    std::string cursor = "0";
    do {
      const auto page = master_.Ask(
          {"SCAN", cursor, "COUNT", absl::StrCat(kKeysPerRoundTrip)});
      if (!page.ok()) return page.status();
      cursor = page->text();
      const auto names = std::span(page->words).subspan(page->last_array);
      if (absl::Status s = Compare(database, names); !s.ok()) return s;
      keys += names.size();
    } while (cursor != "0");
  }
  return keys;
}

absl::Status RedisComparison::Select(const std::string& database) {
  absl::Status selected = master_.Ask({"SELECT", database}).status();
  selected.Update(replica_.Ask({"SELECT", database}).status());
  return selected;
}

absl::Status RedisComparison::Compare(const std::string& database,
                                      std::span<const std::string> keys) {
  if (absl::Status s = Select(database); !s.ok()) return s;
  while (!keys.empty()) {
    const auto some = keys.first(std::min(keys.size(), kKeysPerRoundTrip));
    keys = keys.subspan(some.size());
    const auto originals = ReadDigests(master_, some);
    if (!originals.ok()) return originals.status();
    const auto copies = ReadDigests(replica_, some);
    if (!copies.ok()) return copies.status();
    for (size_t i = 0; i < some.size(); ++i) {
      if (!(*originals)[i].Matches((*copies)[i]))
        suspects_[database].push_back(some[i]);
    }
  }
  return absl::OkStatus();
}

absl::Status RedisComparison::AwaitReplica() {
  const auto wanted = InfoField(master_, "master_repl_offset");
  if (!wanted.ok()) return wanted.status();
  const absl::Time deadline = SteadyNow() + replica_.timeout();
  for (; SteadyNow() < deadline; absl::SleepFor(absl::Milliseconds(5))) {
    auto info = ReadInfo(replica_, "replication");
    if (!info.ok()) return info.status();
    if ((*info)["master_link_status"] == "up" &&
        redis::ParseInteger((*info)["slave_repl_offset"]) >=
            redis::ParseInteger(*wanted))
      return absl::OkStatus();
  }
  return absl::UnavailableError(replica_.server().ToString() +
                                " does not catch up with Redis; see its log");
}

absl::Status RedisComparison::Recheck() {
  // Several times, because a key may also expire between the two reads.
  constexpr int kRounds = 3;
  for (int round = 0; round < kRounds; ++round) {
    if (absl::Status s = AwaitReplica(); !s.ok()) return s;
    for (const auto& [database, keys] : std::exchange(suspects_, {})) {
      if (absl::Status s = Compare(database, keys); !s.ok()) return s;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> RedisComparison::DiffersAtRest(const std::string& key) {
  if (auto s = master_.Ask({"WATCH", key}).status(); !s.ok()) return s;
  const auto before = ReadDigests(master_, {&key, 1});
  if (!before.ok()) return before.status();
  if (absl::Status s = AwaitReplica(); !s.ok()) return s;
  const auto copy = ReadDigests(replica_, {&key, 1});
  if (!copy.ok()) return copy.status();
  // WATCH does not notice that a consumer group moves on.
  const auto after = ReadDigests(master_, {&key, 1});
  if (!after.ok()) return after.status();
  for (const char* command : {"MULTI", "PING"}) {
    if (auto s = master_.Ask({command}).status(); !s.ok()) return s;
  }
  const auto executed = master_.Ask({"EXEC"});
  if (!executed.ok()) return executed.status();
  const KeyDigest& original = before->front();
  return executed->text() == "PONG" && !original.Matches(copy->front()) &&
         (original.type.empty() || original.Matches(after->front()));
}

absl::StatusOr<std::string> RedisComparison::FindDifference() {
  for (const auto& [database, keys] : suspects_) {
    if (absl::Status s = Select(database); !s.ok()) return s;
    for (const std::string& key : keys) {
      const absl::StatusOr<bool> differs = DiffersAtRest(key);
      if (!differs.ok()) return differs.status();
      if (*differs) return redis::Quoted(key) + " of database " + database;
    }
  }
  return "";
}

absl::Status RedisComparison::Conclude() {
  if (absl::Status s = Recheck(); !s.ok()) return s;
  const std::string differs =
      replica_.server().ToString() + " differs from Redis in ";
  if (!suspects_.empty())
    return absl::DataLossError(differs + DescribeSuspects());
  // This finds the keys that only the replica has.
  const auto originals = ReadKeyCounts(master_),
             copies = ReadKeyCounts(replica_);
  if (!originals.ok()) return originals.status();
  if (!copies.ok() || *originals == *copies) return copies.status();
  return absl::DataLossError(differs + "its number of keys");
}

std::string RedisComparison::DescribeSuspects() const {
  std::string text;
  for (const auto& [database, keys] : suspects_) {
    absl::StrAppend(&text, text.empty() ? "" : "; ", keys.size(),
                    " of the keys of database ", database, ", such as ",
                    redis::Quoted(keys[0]));
  }
  return text;
}

}  // namespace vigil::cli
