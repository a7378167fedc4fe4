// FreshValues: checks the promise of caches (vigil/cache.h). Once a node has applied an
// invalidation, no call that begins there returns a value whose load began before the source
// changed.
//
// A value is the version that its key had in the source when the load began. An invalidation
// demands the versions that its keys had when it was made. It binds a call in three cases:
//
//   - It is acknowledged, and the node's data had its record when the call began.
//   - The same process has made it before the call.
//   - It was acknowledged more than max_staleness before the call.
//
// There are two exceptions, and the API names both. A failover may undo an invalidation that has
// waited for no quorum, or whose loss QuorumSurvival excuses. And a Set may arrive after a later
// invalidation, unless the Set was acknowledged first.
//
// A process that keeps too much may give up its failed Sets, and may deliver a Clear in place of its
// other invalidations. It must warn of both.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_FRESH_VALUES_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_FRESH_VALUES_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/concurrency/clock.h"
#include "engine/record/cache_marks.h"
#include "tests/simulation/checks/log_tree.h"

namespace vigil::simulation {

class FreshValues {
 public:
  // A machine, and how often its process was started.
  using ProcessId = std::pair<int, uint64_t>;
  struct Invalidation {
    ProcessId by;
    std::string name;                          // of its key, tag or cache
    std::map<std::string, uint64_t> versions;  // that it demands, by key
    uint64_t time = 0;                         // from Tick()
    uint64_t set_version = 0;      // The version that a Set stores. 0 for other invalidations.
    std::string replaced_by = {};  // The name of a Clear that also delivers this invalidation.
  };
  struct Call {
    ProcessId in;
    Branch data;        // when it began
    uint64_t time = 0;  // likewise
    // The group has healed, so each node must have each record that a failover may not undo.
    bool is_after_healing = false;
  };

  explicit FreshValues(std::function<bool(const Position&)> is_excused)
      : is_excused_(std::move(is_excused)) {}

  // Orders the events of one virtual instant, too.
  uint64_t Tick() { return ++time_; }

  // The application has called Set or one of the invalidations.
  void OnCalled(Invalidation called) { called_.push_back(std::move(called)); }
  // `sent` is the invalidation as of the moment at which it was sent, or sent again.
  void OnAcked(Invalidation sent, const Position& record, bool by_quorum, MonoTime now = {}) {
    acked_.push_back({std::move(sent), record, by_quorum, now});
  }
  void OnSetAcked(uint64_t version) { sets_acked_[version] = Tick(); }
  // `process` has warned that it has forgotten Sets. It still has the invalidations named in `kept`.
  void OnSetsForgotten(const ProcessId& process, const std::set<std::string>& kept) {
    std::erase_if(called_, [&](const Invalidation& own) {
      return own.by == process && own.set_version != 0 && !sets_acked_.contains(own.set_version) &&
             !kept.contains(own.name) && !IsDelivered(own);
    });
  }
  // `process` has warned that it clears the cache whose Clear has the name `clear`.
  void OnCollapsed(const ProcessId& process, const std::string& clear) {
    for (Invalidation& own : called_) {
      if (own.by == process && engine::CacheNameIn(own.name) == engine::CacheNameIn(clear))
        own.replaced_by = clear;
    }
  }

  // `call` has returned `version` for `key`. `data` is what its node has now. Returns what is
  // wrong. Invalidations that were acknowledged before `overdue` bind every node.
  std::string OnValue(const Call& call, const Branch& data, const std::string& key,
                      uint64_t version, bool is_of_set, MonoTime overdue = {}) const {
    const auto forbids = [&](const Invalidation& each) {
      const auto demanded = each.versions.find(key);
      if (each.time > call.time || demanded == each.versions.end() || demanded->second <= version)
        return false;
      const auto set = sets_acked_.find(version);
      return !is_of_set || (set != sets_acked_.end() && set->second < each.time);
    };
    const auto is_undone = [&](const Acked& each) {
      return (!each.by_quorum || is_excused_(each.record)) &&
             !(call.data.Holds(each.record) && data.Holds(each.record));
    };
    const auto outdated = [&](const std::string& after) {
      return absl::StrCat("key ", key, " has version ", version, " after ", after);
    };
    for (const Acked& each : acked_) {
      if (forbids(each.sent) && !is_undone(each) &&
          (call.is_after_healing || call.data.Holds(each.record)))
        return outdated("the invalidation at " + ToString(each.record));
      if (each.at < overdue && forbids(each.sent) && !is_undone(each))
        return outdated("max_staleness has passed since the invalidation at " +
                        ToString(each.record));
    }
    for (const Invalidation& own : called_) {
      if (own.by != call.in || !forbids(own)) continue;
      if (std::ranges::none_of(
              acked_, [&](const Acked& each) { return each.Delivers(own) && is_undone(each); }))
        return outdated("an invalidation by the same process");
    }
    return {};
  }

  // Whether the group has acknowledged all invalidations of `process`.
  bool HasDeliveredAll(const ProcessId& process) const {
    return std::ranges::all_of(
        called_, [&](const Invalidation& own) { return own.by != process || IsDelivered(own); });
  }

 private:
  struct Acked {
    bool Delivers(const Invalidation& called) const {
      return sent.by == called.by && sent.time > called.time &&
             (sent.name == called.name || sent.name == called.replaced_by);
    }

    Invalidation sent;
    Position record;
    bool by_quorum = false;
    MonoTime at;
  };

  bool IsDelivered(const Invalidation& own) const {
    return std::ranges::any_of(acked_, [&](const Acked& each) { return each.Delivers(own); });
  }

  const std::function<bool(const Position&)> is_excused_;
  uint64_t time_ = 0;
  std::vector<Invalidation> called_;
  std::vector<Acked> acked_;
  std::map<uint64_t, uint64_t> sets_acked_;  // the time, by version
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_FRESH_VALUES_H_
