// AccountedWrites: checks that no write disappears silently (invariant 7 of protocol.md).
//
// At the end every write is in the group's log, or in some node's list of dropped writes, or every
// node that had it lost it with its memory or its disk.
// Conversely, no write that was reported as dropped is in the log, and no crash loses a write that
// was acknowledged as synced.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_ACCOUNTED_WRITES_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_ACCOUNTED_WRITES_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/checks/log_tree.h"
#include "tests/simulation/world/operation.h"

namespace vigil::simulation {

class AccountedWrites {
 public:
  void OnDropped(const Position& at) { dropped_.insert(at); }
  // The log no longer had this write when it was dropped, and reported that.
  void OnUnread(const Position& at) { unread_.insert(at); }

  // A master has recorded that the forwarded write of `value` is refused. Its sender learns that,
  // and a copy in a lost log need not be reported.
  void OnRefusalRecorded(const std::string& value) { refused_.insert(value); }

  // The node on `machine` has this write in its log.
  void OnHad(int machine, const Position& at) { owners_[at].have |= Bit(machine); }
  void OnCrash(int machine, const Branch& before) { crashed_[machine] = before; }
  void OnRecovered(int machine, const Branch& after) {
    const auto node = crashed_.extract(machine);
    if (node.empty()) return;
    const Branch& before = node.mapped();
    // The node has switched to another log: that is no loss.
    if (after.last > 0 && !before.Holds(after.history.PositionAt(after.last))) {
      return;
    }
    for (uint64_t i = after.last + 1; i <= before.last; ++i) {
      Owners& owners = owners_[before.history.PositionAt(i)];
      owners.have &= ~Bit(machine);
      owners.lost |= Bit(machine);
    }
  }
  // The crashed node lost its disk, too, and with it its files of dropped writes.
  void OnWiped(int machine) {
    crashed_.erase(machine);
    for (auto& [at, owners] : owners_) owners.have &= ~Bit(machine);
  }

  // `epochs_lost`: a promotion may have lost the very epoch that a write was dropped for, and so
  // have brought the write back.
  std::string Check(const std::vector<const Operation*>& applied, const Branch& branch,
                    bool epochs_lost = false) const {
    for (const Position& at : dropped_) {
      if (branch.Holds(at) && !epochs_lost)
        return absl::StrCat("7: the write at ", ToString(at), " is there and was told as dropped");
    }
    const auto is_known = [&](const Position& at) {
      return branch.Holds(at) || dropped_.contains(at) || unread_.contains(at);
    };
    // Several masters may have applied a forwarded write. A copy that is gone need not be told
    // while another one is known. (Values differ otherwise.)
    std::set<std::string> known = refused_;
    for (const Operation* op : applied) {
      if (!op->value.empty() && (is_known(op->at) || IsLost(op->at))) known.insert(op->value);
    }
    for (const Operation* op : applied) {
      if (is_known(op->at)) continue;
      if (!IsLost(op->at)) {
        // A lost message is not handed back.
        if (known.contains(op->value) || op->kind == Operation::Kind::kPublish) continue;
        return absl::StrCat("7: nobody told of the loss of ", ToString(op->at));
      }
      const bool by_crash = (owners_.at(op->at).lost & Bit(op->machine)) != 0;
      if (by_crash && op->acked && op->ack == Ack::kDisk)
        return absl::StrCat("7: a crash took the synced write at ", ToString(op->at));
    }
    return {};
  }

  // Checks that the log has no write that nobody made. (Expiries, evictions, refusals and what
  // caches store are records, but not writes.)
  static std::string CheckRecords(const std::vector<const Operation*>& applied, const LogTree& tree,
                                  const Branch& branch) {
    std::set<Position> written;
    for (const Operation* op : applied) written.insert(op->at);
    std::string wrong;
    tree.ForEach(branch, [&](const Position& at, const auto& record) {
      bool of_a_client =
          record.type == engine::RecordType::kSet || record.type == engine::RecordType::kPatch;
      if (record.type == engine::RecordType::kBatch) {
        engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
          of_a_client = of_a_client || effect.database == 0;
        });
      }
      if (of_a_client && !IsOfCache(record) && wrong.empty() && !written.contains(at))
        wrong = absl::StrCat("7: nobody wrote the record at ", ToString(at));
    });
    return wrong;
  }

  size_t dropped() const { return dropped_.size(); }

 private:
  // Machines, a bit for each.
  struct Owners {
    uint32_t have = 0;  // have the write, or must tell that they dropped it
    uint32_t lost = 0;  // lost it in a crash
  };
  static uint32_t Bit(int machine) { return uint32_t{1} << machine; }
  // Whether every node that had the write lost it, so that nobody can tell.
  bool IsLost(const Position& at) const {
    const auto owners = owners_.find(at);
    return owners != owners_.end() && owners->second.have == 0;
  }

  std::set<Position> dropped_;
  std::set<Position> unread_;
  std::set<std::string> refused_;
  std::map<Position, Owners> owners_;
  std::map<int, Branch> crashed_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_ACCOUNTED_WRITES_H_
