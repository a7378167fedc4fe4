// SerialTransactions: checks that a transaction takes effect as if its body had run at the place of
// its record: it has read what the log yields before the record, and the record has its writes and
// no others.
//
// The body of an Update may run several times, on a replica also on data that a failover then takes
// back. Each run publishes a text of its own, by which it is known here. The group's log has at
// most one run of an Update, and none if the caller was told that nothing was applied.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_SERIAL_TRANSACTIONS_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_SERIAL_TRANSACTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/record/record.h"
#include "tests/simulation/checks/log_tree.h"

namespace vigil::simulation {

class SerialTransactions {
 public:
  // By key; nullopt: there is no such key.
  using Values = std::map<std::string, std::optional<std::string>>;
  struct Run {
    uint64_t update = 0;
    Values read;
    Values written;
    Position read_at;  // on a replica: the end of the log that it saw
  };

  void OnRun(const std::string& text, Run run) { runs_[text] = std::move(run); }
  void OnProposed(const std::string& text, const Position& read_at) {
    runs_.at(text).read_at = read_at;
  }
  void OnRefused(uint64_t update) { refused_.insert(update); }

  // Versions from another log mean nothing. They rarely happen to fit, so this does not wait for a
  // wrong value.
  std::string OnApplied(const std::string& text, const Position& at, const Branch& branch) {
    applied_[at] = text;
    const Position& read_at = runs_.at(text).read_at;
    if (read_at.index == 0 ||
        (read_at.index < at.index && branch.history.EpochAt(read_at.index) == read_at.epoch)) {
      return {};
    }
    return Wrong(at, absl::StrCat("has read at ", ToString(read_at), ", which is not in this log"));
  }

  // `epochs_lost`: as in AccountedWrites. The lost epoch may be the one that has refused a run.
  std::string Check(const LogTree& tree, const Branch& branch, bool epochs_lost) const {
    Values data;
    std::set<uint64_t> ended = refused_;
    std::string wrong;
    tree.ForEach(branch, [&](const Position& at, const auto& record) {
      // No other write touches the keys of transactions.
      const auto applied = applied_.find(at);
      if (applied == applied_.end() || !wrong.empty()) return;
      const Run& run = runs_.at(applied->second);
      if (!ended.insert(run.update).second && !epochs_lost)
        wrong = Wrong(at, "was applied before, or told as not applied");
      for (const auto& [key, value] : run.read) {
        if (data[key] != value) wrong = Wrong(at, "has read an outdated " + key);
      }
      if (EffectsOf(record) != run.written) wrong = Wrong(at, "has other effects than its body");
      for (const auto& [key, value] : run.written) data[key] = value;
    });
    return wrong;
  }

 private:
  static Values EffectsOf(const engine::RecordView& record) {
    Values effects;
    engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
      if (effect.database != 0 || effect.type == engine::RecordType::kPublish) return;
      std::optional<std::string>& value = effects[std::string(effect.key)];
      if (effect.type == engine::RecordType::kSet) value.emplace(effect.value);
    });
    return effects;
  }
  static std::string Wrong(const Position& at, const std::string& what) {
    return absl::StrCat("serial: the transaction at ", ToString(at), " ", what);
  }

  std::map<std::string, Run> runs_;          // by text
  std::map<Position, std::string> applied_;  // to the text
  std::set<uint64_t> refused_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_SERIAL_TRANSACTIONS_H_
