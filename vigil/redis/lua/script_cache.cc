#include "vigil/redis/lua/script_cache.h"

#include <algorithm>

namespace vigil::redis::lua {
namespace {

size_t CachedBytes(const Script& script) {
  // The constant accounts for the script's SHA-1 and its entries in the two maps.
  return script.shebang.size() + script.body.size() + 400;
}

}  // namespace

void ScriptCache::Add(std::shared_ptr<const Script> script, Origin origin) {
  const MutexLock lock(mutex_);
  if (const auto known = by_sha_.find(script->sha); known != by_sha_.end()) {
    origin = std::max(origin, known->second->first.first);
    Erase(known->second);
  }
  bytes_ += CachedBytes(*script);
  while (bytes_ > bytes_max_ && !scripts_.empty()) Erase(scripts_.begin());
  const auto entry = scripts_.emplace(Rank(origin, ++added_), script).first;
  by_sha_.emplace(script->sha, entry);
}

std::shared_ptr<const Script> ScriptCache::Find(const std::string& sha) const {
  const MutexLock lock(mutex_);
  const auto found = by_sha_.find(sha);
  return found == by_sha_.end() ? nullptr : found->second->second;
}

void ScriptCache::Clear() {
  const MutexLock lock(mutex_);
  scripts_.clear();
  by_sha_.clear();
  bytes_ = 0;
}

void ScriptCache::Erase(Scripts::iterator entry) {
  bytes_ -= CachedBytes(*entry->second);
  by_sha_.erase(entry->second->sha);
  scripts_.erase(entry);
}

}  // namespace vigil::redis::lua
