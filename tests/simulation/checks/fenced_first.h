// FencedFirst: checks that F members have promised an epoch before it gets a master. Invariant 3 of
// protocol.md rests on this, but a write is lost only if the unfenced members also happen to commit
// one, which few runs show.
//
// The members are those of the new master's log, or of any greater log: an unformed node may know
// of a later change.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_FENCED_FIRST_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_FENCED_FIRST_H_

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"

namespace vigil::simulation {

class FencedFirst {
 public:
  void OnFenced(const Epoch& epoch, NodeId id) { fenced_.emplace(epoch, id); }

  // `configuration` is in force in a log that ends at `end`.
  void OnLog(const replication::Configuration& configuration, const Position& end) {
    for (auto log = logs_.rbegin(); log != logs_.rend(); ++log) {
      if (log->configuration != configuration) continue;
      log->end = std::max(log->end, end);
      return;
    }
    logs_.push_back({configuration, end});
  }

  // The leader of a failover went by `used` when it chose a member whose log ends at `end`.
  // REQUIRES: that log has a configuration.
  std::string OnChosen(const replication::Configuration& used, const Position& end) const {
    for (const Log& log : logs_) {
      if (log.end >= end && log.configuration == used) return {};
    }
    return absl::StrCat("3: a failover went by version ", used.version,
                        " of the members, which is outdated at ", ToString(end));
  }

  // REQUIRES: OnLog() was told of the new master's log, which ends at `end`.
  std::string OnPromoted(const Epoch& epoch, const Position& end) const {
    for (const Log& log : logs_) {
      if (log.end >= end && AreFenced(log.configuration.members, epoch) &&
          AreFenced(log.configuration.before, epoch))
        return {};
    }
    return absl::StrCat("3: too few members were fenced for the master of ", ToString(epoch));
  }

 private:
  struct Log {
    replication::Configuration configuration;
    Position end;  // the greatest with this configuration
  };

  // Whether the rest is no majority. Not Configuration::IsFenceQuorum, which is under test.
  bool AreFenced(const std::vector<replication::Member>& members, const Epoch& epoch) const {
    const auto rest = absl::c_count_if(members, [&](const auto& member) {
      return !fenced_.contains({epoch, member.id});
    });
    return rest <= std::ssize(members) / 2;
  }

  std::set<std::pair<Epoch, NodeId>> fenced_;
  std::vector<Log> logs_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_FENCED_FIRST_H_
