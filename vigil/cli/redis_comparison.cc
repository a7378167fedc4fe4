#include "vigil/cli/redis_comparison.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/cli/terminal.h"
#include "vigil/node.h"
#include "vigil/types/hyperloglog.h"

namespace vigil::cli {
namespace {

constexpr size_t kKeysPerRoundTrip = 256;

// What a key of a Redis server holds, in a form that does not depend on the server.
struct KeyDigest {
  std::string type;
  absl::Time expires_at = absl::InfiniteFuture();
  std::set<size_t> elements;  // The elements' hashes. A set, because a scan may repeat an element.

  bool Matches(const KeyDigest& other) const {
    // Expiries may differ by this much: clocks differ, and Redis 6.2 replicates them as durations.
    constexpr absl::Duration kTolerance = absl::Minutes(1);
    return !type.empty() && type == other.type && elements == other.elements &&
           expires_at <= other.expires_at + kTolerance &&
           other.expires_at <= expires_at + kTolerance;
  }
};

// Replaces a HyperLogLog with its count, because equal HyperLogLogs may differ in their bytes. The
// count is computed locally, because a paused Redis does not answer PFCOUNT.
std::string WithoutEncoding(const std::string& value) {
  if (!value.starts_with("HYLL")) return value;
  static const auto scratch = Node::Open({});
  if (!scratch.ok() || !(*scratch)->Set("", value).ok()) return value;
  const auto count = (*scratch)->HyperLogLog("").Count();
  return count.ok() ? absl::StrCat("HYLL", *count) : value;
}

// Reads the digest of one key, one request at a time:
//
//   TYPE ─▶ PTTL ─▶ the pages of the value ─▶ the consumer groups, if the key is a stream
//
// Each page of a hash is followed by the expiries of its fields.
class DigestReader {
 public:
  DigestReader(const std::string& key, KeyDigest& digest) : key_(&key), digest_(&digest) {}

  bool done() const { return step_ == kDone && fields_.empty(); }

  std::vector<std::string> Request() const {
    const std::string& type = digest_->type;
    const std::string count = absl::StrCat(kPageSize);
    if (!fields_.empty()) {
      std::vector<std::string> words = {"HPEXPIRETIME", *key_, "FIELDS",
                                        absl::StrCat(fields_.size())};
      words.insert(words.end(), fields_.begin(), fields_.end());
      return words;
    }
    if (step_ == kType) return {"TYPE", *key_};
    if (step_ == kExpiry) return {"PTTL", *key_};
    if (step_ == kGroups) return {"XINFO", "GROUPS", *key_};
    if (type == "list")
      return {"LRANGE", *key_, absl::StrCat(rank_), absl::StrCat(rank_ + kPageSize - 1)};
    if (type == "stream") return {"XRANGE", *key_, cursor_, "+", "COUNT", count};
    if (is_scanned()) return {type.substr(0, 1) + "scan", *key_, cursor_, "COUNT", count};
    return {"GET", *key_};
  }

  void Take(const redis::Response& response) {
    if (!fields_.empty()) return TakeFieldExpiries(response);
    if (response.is_error) return Fail();
    if (step_ == kType) digest_->type = response.text();
    if (step_ == kExpiry) {
      if (const auto ms = redis::ParseInteger(response.text()); ms >= 0)
        digest_->expires_at = absl::Now() + absl::Milliseconds(*ms);
    }
    if (step_ == kValue && !response.words.empty() && TakePage(response)) return;
    for (size_t i = 1; step_ == kGroups && i < response.words.size(); i += 2) {
      const std::string& field = response.words[i - 1];
      if (field == "name" || field == "pending" || field == "last-delivered-id")
        AddInOrder(response.words[i]);
    }
    if (++step_ == kGroups && digest_->type != "stream") step_ = kDone;
  }

 private:
  enum Step { kType, kExpiry, kValue, kGroups, kDone };
  static constexpr size_t kPageSize = 256;

  bool is_scanned() const {
    return digest_->type == "hash" || digest_->type == "set" || digest_->type == "zset";
  }
  void Add(const std::string& name, const std::string& value) {
    digest_->elements.insert(std::hash<std::string>()(absl::StrCat(name.size(), ":", name, value)));
  }
  void AddInOrder(const std::string& value) { Add(absl::StrCat(rank_++), value); }

  // Called if the key has changed its type during the read, or may not be read. The digest then
  // matches no other digest.
  void Fail() {
    digest_->type.clear();
    step_ = kDone;
  }

  // Adds the expiries of hash fields to the digest. They are replicated as absolute times, so they
  // must match exactly. Redis before 7.4 has no field expiries.
  void TakeFieldExpiries(const redis::Response& times) {
    const std::vector<std::string> fields = std::exchange(fields_, {});
    if (times.text().starts_with("ERR unknown command")) return;
    if (times.is_error || times.words.size() != fields.size()) return Fail();
    for (size_t i = 0; i < fields.size(); ++i) {
      if (times.words[i] != "-1") Add(fields[i], "expires at " + times.words[i]);
    }
  }

  // Returns whether another page follows.
  bool TakePage(const redis::Response& page) {
    const std::string& type = digest_->type;
    const std::vector<std::string>& words = page.words;
    if (is_scanned()) {
      const size_t width = type == "set" ? 1 : 2;
      for (size_t i = width; i < words.size(); i += width) {
        if (type == "hash") fields_.push_back(words[i - 1]);
        // Normalise scores, because versions of Redis differ in their digits and in the sign of
        // zero.
        Add(words[i + 1 - width],
            type == "zset" ? ScoreText(std::strtod(words[i].c_str(), nullptr) + 0.0) : words[i]);
      }
      cursor_ = words[0];
      return cursor_ != "0";
    }
    for (const std::string& word : words)
      AddInOrder(type == "string" ? WithoutEncoding(word) : word);
    // For a stream, the next page begins after the id of this page's last entry. In the flattened
    // reply, that id is the word just before the last array, which holds the entry's fields.
    if (page.last_array > 0) cursor_ = "(" + words[page.last_array - 1];
    return words.size() >= kPageSize;
  }

  const std::string* key_;
  KeyDigest* digest_;
  int step_ = kType;
  std::string cursor_ = "0";
  size_t rank_ = 0;
  std::vector<std::string> fields_;  // The hash fields whose expiries are to be read next.
};

// Reads all `keys` together, a page of each in every round trip.
absl::StatusOr<std::vector<KeyDigest>> ReadDigests(redis::RespClient& server,
                                                   std::span<const std::string> keys) {
  std::vector<KeyDigest> digests(keys.size());
  std::vector<DigestReader> readers;
  for (size_t i = 0; i < keys.size(); ++i) readers.emplace_back(keys[i], digests[i]);
  while (!readers.empty()) {
    std::string requests;
    for (const DigestReader& reader : readers) requests += redis::EncodeRequest(reader.Request());
    if (absl::Status s = server.Send(requests); !s.ok()) return s;
    for (DigestReader& reader : readers) {
      const absl::StatusOr<redis::Response> response = server.ReadResponse();
      if (!response.ok()) return response.status();
      reader.Take(*response);
    }
    std::erase_if(readers, [](const DigestReader& each) { return each.done(); });
  }
  return digests;
}

using InfoLines = std::map<std::string, std::string>;

absl::StatusOr<InfoLines> ReadInfo(redis::RespClient& server, const std::string& section) {
  const auto info = server.Ask({"INFO", section});
  if (!info.ok()) return info.status();
  InfoLines lines;
  for (const auto line : absl::StrSplit(info->text(), "\r\n")) {
    if (const size_t colon = line.find(':'); colon != line.npos)
      lines.emplace(line.substr(0, colon), line.substr(colon + 1));
  }
  return lines;
}

// Returns the key count of each database. The INFO line "db0:keys=7,expires=1" becomes {"0",
// "keys=7"}.
absl::StatusOr<InfoLines> ReadKeyCounts(redis::RespClient& server) {
  const auto lines = ReadInfo(server, "keyspace");
  if (!lines.ok()) return lines;
  InfoLines counts;
  for (const auto& [name, value] : *lines) {
    if (name.starts_with("db")) counts[name.substr(2)] = value.substr(0, value.find(','));
  }
  return counts;
}

}  // namespace

absl::StatusOr<std::string> InfoField(redis::RespClient& server, const std::string& name) {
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
      const auto page = master_.Ask({"SCAN", cursor, "COUNT", absl::StrCat(kKeysPerRoundTrip)});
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
      if (!(*originals)[i].Matches((*copies)[i])) suspects_[database].push_back(some[i]);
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
        redis::ParseInteger((*info)["slave_repl_offset"]) >= redis::ParseInteger(*wanted))
      return absl::OkStatus();
  }
  return absl::UnavailableError(replica_.server().ToString() +
                                " does not catch up with Redis; see its log");
}

absl::Status RedisComparison::Recheck() {
  // Compare the suspects in several rounds. Even while nobody writes, a key seems to differ if it
  // expires between the read from the master and the read from the replica.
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
  // Read the master again, because WATCH does not notice when a consumer group advances.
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
  const std::string differs = replica_.server().ToString() + " differs from Redis in ";
  if (!suspects_.empty()) return absl::DataLossError(differs + DescribeSuspects());
  // Comparing the counts detects keys that only the replica has.
  const auto originals = ReadKeyCounts(master_), copies = ReadKeyCounts(replica_);
  if (!originals.ok()) return originals.status();
  if (!copies.ok() || *originals == *copies) return copies.status();
  return absl::DataLossError(differs + "its number of keys");
}

std::string RedisComparison::DescribeSuspects() const {
  std::string text;
  for (const auto& [database, keys] : suspects_) {
    absl::StrAppend(&text, text.empty() ? "" : "; ", keys.size(), " of the keys of database ",
                    database, ", such as ", redis::Quoted(keys[0]));
  }
  return text;
}

}  // namespace vigil::cli
