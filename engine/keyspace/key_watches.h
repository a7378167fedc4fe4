// KeyWatches tracks the watched keys of one shard, for Redis' WATCH and for a ReadSet. Comparing
// versions is not enough for WATCH, because it does not reveal that a missing key was created and
// deleted again. For a ReadSet it would take too long.
//
// A watcher holds a token, which a change of any of its keys revokes. A full sync builds new shards,
// and so revokes all tokens. A watcher stops watching by dropping its token, which needs no lock.
// The entries of dropped tokens are purged after as many additions and writes as there are entries.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_KEY_WATCHES_H_
#define VIGIL_ENGINE_KEYSPACE_KEY_WATCHES_H_

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <unordered_map>
#include <vector>

namespace vigil::engine {

class KeyWatches {
  using Identity = std::shared_ptr<const char>;

 public:
  // Holds the identity of the KeyWatches that has made it, until it is revoked.
  using Token = std::shared_ptr<Identity>;

  Token NewToken() {
    if (identity_ == nullptr) identity_ = std::make_shared<char>();
    return std::make_shared<Identity>(identity_);
  }
  bool IsValid(const Token& token) const {
    return token != nullptr && *token != nullptr && *token == identity_;
  }

  // `exists` is false if the key is missing or has expired. Only a command can change such a key.
  void Add(uint64_t hash, uint8_t database, bool exists, const Token& token) {
    PurgeIfDue();
    watches_[hash].push_back({token, database, exists});
  }

  // `by_command` is false for an expiry or an eviction.
  void OnChange(uint64_t hash, bool by_command) {
    if (!watches_.empty()) [[unlikely]]
      Revoke(hash, by_command);
  }
  void OnFlush(uint8_t database) {
    for (const auto& [hash, of_key] : watches_) {
      for (const Watch& watch : of_key) {
        if (watch.exists && watch.database == database) watch.Revoke();
      }
    }
  }

  size_t size() const { return watches_.size(); }  // The number of keys.

 private:
  struct Watch {
    void Revoke() const {
      if (const Token held = token.lock()) *held = nullptr;
    }

    Token::weak_type token;
    uint8_t database;
    bool exists;
  };

  [[gnu::noinline]] void Revoke(uint64_t hash, bool by_command) {
    if (const auto found = watches_.find(hash); found != watches_.end()) {
      std::erase_if(found->second, [by_command](const Watch& watch) {
        const bool is_changed = by_command || watch.exists;
        if (is_changed) watch.Revoke();
        return is_changed;
      });
      if (found->second.empty()) watches_.erase(found);
    }
    PurgeIfDue();
  }

  void PurgeIfDue() {
    if (calls_until_purge_-- > 0) return;
    constexpr size_t kCallsMin = 16;  // Spares a small table a purge at each call.
    calls_until_purge_ = kCallsMin;
    for (auto at = watches_.begin(); at != watches_.end();) {
      std::erase_if(at->second, [](const Watch& watch) { return watch.token.expired(); });
      calls_until_purge_ += at->second.size();
      at = at->second.empty() ? watches_.erase(at) : std::next(at);
    }
  }

  Identity identity_;
  std::unordered_map<uint64_t, std::vector<Watch>> watches_;  // By the key's hash.
  size_t calls_until_purge_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_KEY_WATCHES_H_
