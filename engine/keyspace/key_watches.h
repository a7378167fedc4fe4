// KeyWatches: the keys of one shard that somebody watches (Redis' WATCH). A
// version cannot tell that a missing key came and went.
//
// The watchers of a key share a token, which a write of the key revokes. A shard
// that a full sync has built knows no token. A watcher leaves by dropping its
// token, without a lock; what that leaves here is purged when the number of
// entries has doubled.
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
