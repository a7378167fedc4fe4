#include "vigil/cli/redis_digest.h"

#include <cstdlib>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "vigil/cli/terminal.h"
#include "vigil/node.h"
#include "vigil/types/hyperloglog.h"

namespace vigil::cli {
namespace {

// Equal HyperLogLogs may differ in their bytes, and a paused Redis does not answer PFCOUNT.
std::string WithoutEncoding(const std::string& value) {
  if (!value.starts_with("HYLL")) return value;
  static const auto scratch = Node::Open({});
  if (!scratch.ok() || !(*scratch)->Set("", value).ok()) return value;
  const auto count = (*scratch)->HyperLogLog("").Count();
  return count.ok() ? absl::StrCat("HYLL", *count) : value;
}

//   TYPE ─▶ PTTL ─▶ the pages of the value ─▶ of a stream: its groups
//
// Each page of a hash is followed by the expiries of its fields.
class DigestReader {
 public:
  DigestReader(const std::string& key, KeyDigest& digest)
      : key_(&key), digest_(&digest) {}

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
      return {"LRANGE", *key_, absl::StrCat(rank_),
              absl::StrCat(rank_ + kPageSize - 1)};
    if (type == "stream")
      return {"XRANGE", *key_, cursor_, "+", "COUNT", count};
    if (is_scanned())
      return {type.substr(0, 1) + "scan", *key_, cursor_, "COUNT", count};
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
    if (step_ == kValue && !response.words.empty() && TakePage(response))
      return;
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
    return digest_->type == "hash" || digest_->type == "set" ||
           digest_->type == "zset";
  }
  void Add(const std::string& name, const std::string& value) {
    digest_->elements.insert(
        std::hash<std::string>()(absl::StrCat(name.size(), ":", name, value)));
  }
  void AddInOrder(const std::string& value) {
    Add(absl::StrCat(rank_++), value);
  }

  // The key has changed its type meanwhile, or may not be read. It matches nothing.
  void Fail() {
    digest_->type.clear();
    step_ = kDone;
  }

  // They are replicated as points in time, so they must be equal. Before Redis 7.4 there are none.
  void TakeFieldExpiries(const redis::Response& times) {
    const std::vector<std::string> fields = std::exchange(fields_, {});
    if (times.text().starts_with("ERR unknown command")) return;
    if (times.is_error || times.words.size() != fields.size()) return Fail();
    for (size_t i = 0; i < fields.size(); ++i) {
      if (times.words[i] != "-1")
        Add(fields[i], "expires at " + times.words[i]);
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
        // Versions of Redis differ in the digits of a score, and in the sign of zero.
        Add(words[i + 1 - width],
            type == "zset"
                ? ScoreText(std::strtod(words[i].c_str(), nullptr) + 0.0)
                : words[i]);
      }
      cursor_ = words[0];
      return cursor_ != "0";
    }
    for (const std::string& word : words)
      AddInOrder(type == "string" ? WithoutEncoding(word) : word);
    // The id of a stream's entry stands before the array of its fields.
    if (page.last_array > 0) cursor_ = "(" + words[page.last_array - 1];
    return words.size() >= kPageSize;
  }

  const std::string* key_;
  KeyDigest* digest_;
  int step_ = kType;
  std::string cursor_ = "0";
  size_t rank_ = 0;
  std::vector<std::string> fields_;  // whose expiries are to be read next
};

}  // namespace

bool KeyDigest::Matches(const KeyDigest& other) const {
  // Clocks differ, and Redis 6.2 replicates an expiry as a duration.
  constexpr absl::Duration kTolerance = absl::Minutes(1);
  return !type.empty() && type == other.type && elements == other.elements &&
         expires_at <= other.expires_at + kTolerance &&
         other.expires_at <= expires_at + kTolerance;
}

absl::StatusOr<std::vector<KeyDigest>> ReadDigests(
    redis::RespClient& server, std::span<const std::string> keys) {
  std::vector<KeyDigest> digests(keys.size());
  std::vector<DigestReader> readers;
  for (size_t i = 0; i < keys.size(); ++i)
    readers.emplace_back(keys[i], digests[i]);
  while (!readers.empty()) {
    std::string requests;
    for (const DigestReader& reader : readers)
      requests += redis::EncodeRequest(reader.Request());
    if (absl::Status s = server.Send(requests); !s.ok()) return s;
    for (DigestReader& reader : readers) {
      const absl::StatusOr<redis::Response> response = server.ReadResponse();
      if (!response.ok()) return response.status();
      reader.Take(*response);
    }
    std::erase_if(readers,
                  [](const DigestReader& each) { return each.done(); });
  }
  return digests;
}

}  // namespace vigil::cli
