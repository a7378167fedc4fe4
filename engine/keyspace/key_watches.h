// KeyWatches tracks the keys of one shard that clients watch with Redis' WATCH. Comparing versions
// is not enough, because it does not reveal that a missing key was created and deleted again.
//
// All watchers of a key share a token, which a write of the key revokes. A full sync builds new
// shards, and so revokes all tokens. A client stops watching by dropping its token, which needs no
// lock. The entries of dropped tokens are purged whenever the number of entries has doubled.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_KEY_WATCHES_H_
#define VIGIL_ENGINE_KEYSPACE_KEY_WATCHES_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>

namespace vigil::engine {

class KeyWatches {
 public:
  using Token = std::shared_ptr<const char>;

  Token Add(uint64_t hash) {
    if (tokens_.size() >= purge_at_) {
      std::erase_if(tokens_, [](const auto& each) { return each.second.expired(); });
      purge_at_ = 2 * tokens_.size() + kPurgedAtLeast;
    }
    Token token = tokens_[hash].lock();
    if (token == nullptr) tokens_[hash] = token = std::make_shared<char>();
    return token;
  }

  void OnWrite(uint64_t hash) {
    if (!tokens_.empty()) tokens_.erase(hash);
  }

  bool IsValid(uint64_t hash, const Token& token) const {
    const auto it = tokens_.find(hash);
    return token != nullptr && it != tokens_.end() && it->second.lock() == token;
  }

  size_t size() const { return tokens_.size(); }

 private:
  static constexpr size_t kPurgedAtLeast = 16;

  std::unordered_map<uint64_t, Token::weak_type> tokens_;
  size_t purge_at_ = kPurgedAtLeast;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_KEY_WATCHES_H_
