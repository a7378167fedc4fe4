// OpenIntents: the intents (engine/record/cache_intents.h) that this process has opened, and whose time
// has not passed. A group that starts over loses its intents, so they are sent again in each lineage.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_OPEN_INTENTS_H_
#define VIGIL_INTERNAL_CACHE_OPEN_INTENTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/record/cache_intents.h"
#include "replication/protocol/position.h"

namespace vigil {

class OpenIntents {
 public:
  // Beyond this number, an intent that no guard will close is remembered for its whole cache.
  static constexpr size_t kKeysMax = 4096;

  struct Item {
    friend bool operator<(const Item& a, const Item& b) {
      return std::tie(a.intent.owner, a.intent.length, a.key) <
             std::tie(b.intent.owner, b.intent.length, b.key);
    }

    std::string key;  // The full key in kCacheDatabase.
    engine::Intent intent;
  };

  // Call this before the write is sent. `lineage` is that of this node's data, or zero.
  void Change(const std::string& key, const engine::IntentChange& change, Lineage lineage,
              MonoTime now) {
    if (change.closes.exists()) items_.erase({key, change.closes});
    if (!change.opens.exists()) return;
    Item item{key, change.opens};
    if (items_.size() >= kKeysMax && change.opens.owner <= engine::Intent::kDropped) {
      item.key = engine::CacheKeyOf(engine::CacheNameIn(key), engine::CacheScope::kCache);
      // The group must keep getting the earlier keys that this item stands for.
      if (const auto merged = items_.find(item);
          merged != items_.end() && merged->second.lineage != lineage)
        lineage = {};
    }
    items_[std::move(item)] = {lineage, now + change.opens.length};
  }

  // Forgets the intents whose time has passed. Returns up to `count` that `lineage` may lack, and counts
  // them as sent.
  std::vector<Item> TakeMissing(Lineage lineage, size_t count, MonoTime now) {
    std::erase_if(items_, [&](const auto& each) { return each.second.ends_at <= now; });
    std::vector<Item> missing;
    for (auto& [item, state] : items_) {
      if (!lineage || state.lineage == lineage || missing.size() == count) continue;
      missing.push_back(item);
      state.lineage = lineage;
    }
    return missing;
  }
  void OnSendFailed(const Item& item) {
    if (const auto found = items_.find(item); found != items_.end()) found->second.lineage = {};
  }
  bool empty() const { return items_.empty(); }

 private:
  struct State {
    Lineage lineage;
    MonoTime ends_at;
  };

  std::map<Item, State> items_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_OPEN_INTENTS_H_
