// HeldBy: which members ever held a record, and which ever synced it. With this
// it checks each acknowledgement (kQuorum: C members hold the record;
// kQuorumDurable: C members have synced it).
//
// It says "ever" because a power cut may take the record away again before the
// acknowledgement arrives. So a member that is formed again must have every
// record that it held and that a quorum acknowledged (invariant 6).
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_HELD_BY_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_HELD_BY_H_

#include <bit>
#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "replication/protocol/position.h"

namespace vigil::simulation {

class HeldBy {
 public:
  // `quorum`: the commit quorum C.
  explicit HeldBy(int quorum) : quorum_(quorum) {}

  // A forced recovery has made the group smaller.
  void SetQuorum(int quorum) { quorum_ = quorum; }

  void OnHeld(int machine, const Position& at) {
    holders_[at].held |= Bit(machine);
    holders_[at].kept |= Bit(machine);
  }
  void OnSynced(int machine, const Position& at) {
    holders_[at].synced |= Bit(machine);
  }
  // The machine lost its disk, and with it its identity. The new one has
  // acknowledged nothing.
  void OnWiped(int machine) {
    for (auto& [at, holders] : holders_) holders.kept &= ~Bit(machine);
  }
  // Whether the machine has ever held the record under its present identity.
  bool Held(int machine, const Position& at) const {
    const auto it = holders_.find(at);
    return it != holders_.end() && (it->second.kept & Bit(machine)) != 0;
  }

  // Something was told as committed in `epoch`, so the first record of that
  // epoch must be committed.
  std::string OnEpochCommitted(const Epoch& epoch) const {
    const auto first = holders_.lower_bound({epoch, 0});
    int have = 0;
    if (first != holders_.end() && first->first.epoch == epoch)
      have = std::popcount(first->second.held);
    if (have >= quorum_) return {};
    return absl::StrCat("3: told as committed in epoch ", ToString(epoch),
                        ", whose first record ", have, " members hold");
  }

  std::string OnAcked(const Position& at, bool durable) const {
    const auto it = holders_.find(at);
    const Holders holders = it == holders_.end() ? Holders{} : it->second;
    const int have = std::popcount(durable ? holders.synced : holders.held);
    if (have >= quorum_) return {};
    return absl::StrCat("3: acknowledged, and only ", have, " members ",
                        durable ? "have synced " : "hold ", ToString(at));
  }

 private:
  struct Holders {
    uint32_t held = 0;
    uint32_t synced = 0;
    uint32_t kept = 0;  // like `held`, but without those that lost their disk
  };
  static uint32_t Bit(int machine) { return uint32_t{1} << machine; }

  int quorum_;
  std::map<Position, Holders> holders_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_HELD_BY_H_
