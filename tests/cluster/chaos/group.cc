#include "tests/cluster/chaos/group.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "tests/cluster/chaos/message.h"
#include "tests/support/process/line_codec.h"
#include "vigil/dropped_writes.h"

namespace vigil::chaos {

bool Group::InSync() const {
  const std::optional<int> leading = master();
  if (!leading || std::ranges::any_of(peers_, &Peer::storage_failed))
    return false;
  const process::SupervisedNode& master = at(*leading);
  return std::ranges::all_of(nodes(), [&](const process::SupervisedNode& n) {
    if (!n.responsive() || n.state.epoch != master.state.epoch) return false;
    return &n == &master ||
           (n.state.follows() && n.state.master_name == master.name);
  });
}

bool Group::Converged() const {
  return InSync() && std::ranges::all_of(nodes(), [&](const auto& n) {
           return n.state.last_index == at(0).state.last_index &&
                  n.state.commit_index == n.state.last_index;
         });
}

absl::StatusOr<std::vector<Dropped>> Group::ReadDropped() const {
  std::vector<Dropped> dropped;
  for (int node = 0; node < size(); ++node) {
    std::error_code none;
    for (const auto& file : std::filesystem::directory_iterator(
             DataDir(node) + "/dropped", none)) {
      const std::string path = file.path().string();
      if (!path.ends_with(".log"))
        return absl::UnavailableError(path + " is not final yet");
      const absl::Status read =
          ReadDroppedWrites(path, [&](const DroppedWrite& write) {
            if (write.database != 0) return;
            dropped.push_back({node, write.key, write.value,
                               write.position.epoch, write.position.index});
          });
      if (!read.ok()) return read;
    }
  }
  return dropped;
}

void Group::OnState(int node, const process::NodeState& previous) {
  const process::NodeState& state = at(node).state;
  results_.full_syncs += state.full_syncs - previous.full_syncs;
  results_.rewinds += state.rewinds - previous.rewinds;
  results_.epochs = std::max(results_.epochs, state.epoch);
  // A full disk is no failure.
  if (!state.health.empty() && !state.health.starts_with("RESOURCE_EXHAUSTED"))
    peer(node).storage_failed = true;
  if (state.master) {
    results_.mastered.insert(state.epoch);
    crashes_.OnMaster({node, at(node).incarnation}, state.epoch,
                      state.persisted_index);
    return;
  }
  for (int other = 0; other < size(); ++other) {
    if (at(other).name == state.master_name)
      crashes_.OnNamed(other, state.epoch);
  }
}

absl::Status Group::OnReport(int node, std::string_view line) {
  const std::string& name = at(node).name;
  return process::Dispatch(
      line,
      [&](const Invoked& r) { checker_.OnInvoked(r.key, r.number, r.promise); },
      [&](const Completed& r) {
        checker_.OnCompleted(r.key, r.number, r.outcome, r.epoch, r.index);
        if (r.outcome == Outcome::kAcknowledged && IsByQuorum(r.promise))
          ++peer(node).quorum_writes;
      },
      [&](const Heard& r) { checker_.OnHeard(node, r.previous, r.total); },
      [&](const Held& r) {
        if (auto wrong = locks_.OnHeld(r)) results_.wrong.push_back(*wrong);
        results_.locks = locks_.acquisitions();
      },
      [&](const Loaded& r) {
        crashes_.OnLoaded({node, at(node).incarnation}, r.log_end);
      },
      [&](const CorrectRead&) { ++results_.reads; },
      [&](const StaleRead& r) {
        ++results_.stale;
        results_.wrong.push_back(absl::StrCat("node ", name, ": ", r.what));
      },
      [&](const HandedBack& r) {
        handed_back_.insert({node, r.key, r.value, r.epoch, r.index});
      },
      [&](const UnreadableDrops& r) {
        results_.wrong.push_back(
            absl::StrCat("node ", name, " could not hand back ", r.records,
                         " records that it dropped"));
      },
      [&](const CopiesCompared& r) {
        peer(node).comparing = false;
        if (r.wrong.empty()) return;
        results_.equal = false;
        results_.wrong.push_back(absl::StrCat("node ", name, ": ", r.wrong));
      },
      [&](const Flooded&) { peer(node).flooding = false; });
}

void Group::OnExit(int node) {
  const bool quit = at(node).exit == process::SupervisedNode::Exit::kQuit;
  if (!quit || peer(node).storage_failed)
    crashes_.OnCrash({node, at(node).incarnation});
}

}  // namespace vigil::chaos
