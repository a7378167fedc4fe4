#include "tests/cluster/chaos/group.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/cluster/chaos/message.h"
#include "tests/support/process/line_codec.h"
#include "vigil/dropped_writes.h"

namespace vigil::chaos {
namespace {

bool IsFinal(const std::string& dropped_file) { return dropped_file.ends_with(".log"); }

absl::Status AppendDropped(int node, const std::string& file, std::vector<Dropped>& dropped) {
  return ReadDroppedWrites(file, [&](const DroppedWrite& write) {
    if (write.database != 0) return;
    dropped.push_back({node, write.key, write.value, write.position.epoch, write.position.index});
  });
}

absl::Status RemovePath(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return error ? absl::InternalError(path.string() + ": " + error.message()) : absl::OkStatus();
}

}  // namespace

void PrintEvent(const std::string& line) {
  std::fprintf(stderr, "%s %s\n",
               absl::FormatTime("%H:%M:%E3S", absl::Now(), absl::LocalTimeZone()).c_str(),
               line.c_str());
}

bool Group::InSync() const {
  const std::optional<int> leading = master();
  if (!leading || std::ranges::any_of(peers_, &Peer::storage_failed)) return false;
  const process::SupervisedNode& master = at(*leading);
  return std::ranges::all_of(nodes(), [&](const process::SupervisedNode& n) {
    if (!n.responsive() || n.state.epoch != master.state.epoch) return false;
    return &n == &master || (n.state.follows() && n.state.master_name == master.name);
  });
}

bool Group::Converged() const {
  return InSync() && std::ranges::all_of(nodes(), [&](const auto& n) {
           return n.state.last_index == at(0).state.last_index &&
                  n.state.commit_index == n.state.last_index;
         });
}

bool Group::Whole() const {
  if (!InSync()) return false;
  for (int node = 0; node < size(); ++node) {
    const process::NodeState& state = at(node).state;
    if (!state.member || !state.formed || !std::ranges::all_of(DroppedFiles(node), IsFinal))
      return false;
  }
  return true;
}

// ---- faults -----------------------------------------------------------------

std::vector<int> Group::Others(int node) const {
  std::vector<int> others;
  for (int other = 0; other < size(); ++other) {
    if (other != node) others.push_back(other);
  }
  return others;
}

absl::Status Group::KillAndWait(int node) {
  Kill(node);
  return AwaitExits();
}

absl::Status Group::Restart(const std::vector<int>& nodes, absl::Duration down) {
  for (const int node : nodes) {
    if (absl::Status s = KillAndWait(node); !s.ok()) return s;
  }
  if (absl::Status s = RunFor(down); !s.ok()) return s;
  for (const int node : nodes) {
    if (absl::Status s = Start(node); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status Group::CutPower(PowerSupply& power) {
  for (int node = 0; node < size(); ++node) Kill(node);
  absl::Status status = AwaitExits();
  if (!status.ok()) return status;
  checker_.OnPowerCut();
  default_writes_in_a_row_ = 0;
  for (int node = 0; node < size(); ++node) {
    crashes_.OnPowerCut({node, at(node).incarnation});
    status.Update(power.LoseUnsynced(std::filesystem::path(DataDir(node)).parent_path()));
  }
  status.Update(power.Boot());
  return status;
}

absl::Status Group::Isolate(int node) {
  absl::Status status;
  for (const int other : Others(node)) {
    status.Update(network_.Cut(node, other));
    status.Update(network_.Cut(other, node));
  }
  return status;
}

absl::Status Group::EraseDisk(int node, LogPosition whole) {
  if (absl::Status s = WriteOff(node, whole); !s.ok()) return s;
  return RemovePath(DataDir(node));
}

absl::Status Group::DamageDisk(int node, LogPosition whole, const std::string& suffix) {
  absl::Status status = WriteOff(node, whole);
  std::error_code none;
  for (const auto& file : std::filesystem::directory_iterator(DataDir(node), none)) {
    if (file.path().string().ends_with(suffix)) status.Update(RemovePath(file));
  }
  return status;
}

absl::Status Group::WriteOff(int node, LogPosition whole) {
  crashes_.OnDiskLost({node, at(node).incarnation}, whole);
  absl::Status status;
  for (const std::string& file : DroppedFiles(node)) {
    if (IsFinal(file)) status.Update(AppendDropped(node, file, on_lost_disks_));
    status.Update(RemovePath(file));
  }
  // The node may have been killed just before it could hand them back.
  handed_back_.insert(on_lost_disks_.begin(), on_lost_disks_.end());
  return status;
}

// ---- reports ----------------------------------------------------------------

std::vector<std::string> Group::DroppedFiles(int node) const {
  std::vector<std::string> files;
  std::error_code none;
  for (const auto& file : std::filesystem::directory_iterator(DataDir(node) + "/dropped", none))
    files.push_back(file.path().string());
  return files;
}

absl::StatusOr<std::vector<Dropped>> Group::ReadDropped() const {
  std::vector<Dropped> dropped = on_lost_disks_;
  for (int node = 0; node < size(); ++node) {
    for (const std::string& file : DroppedFiles(node)) {
      if (!IsFinal(file)) return absl::UnavailableError(file + " is not final yet");
      if (absl::Status s = AppendDropped(node, file, dropped); !s.ok()) return s;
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
    crashes_.OnMaster({node, at(node).incarnation}, state.epoch, state.persisted_index);
    return;
  }
  for (int other = 0; other < size(); ++other) {
    if (at(other).name == state.master_name) crashes_.OnNamed(other, state.epoch);
  }
}

absl::Status Group::OnReport(int node, std::string_view line) {
  const std::string& name = at(node).name;
  return process::Dispatch(
      line,
      [&](const Invoked& r) {
        checker_.OnInvoked(r.key, r.number, r.promise);
        if (r.promise == Promise::kDisk) default_writes_in_a_row_ = 0;
      },
      [&](const Completed& r) {
        checker_.OnCompleted(r.key, r.number, r.outcome, r.epoch, r.index);
        if (r.outcome == Outcome::kAcknowledged && IsByQuorum(r.promise))
          ++peer(node).quorum_writes;
        if (r.promise == Promise::kDisk) default_writes_in_a_row_ = 0;
        if (r.promise == Promise::kDefault && r.outcome == Outcome::kAcknowledged)
          ++default_writes_in_a_row_;
      },
      [&](const Raised& r) { read_checker_.OnRaised(r); },
      [&](const SeenInSync& r) { read_checker_.OnSeenInSync(r); },
      [&](const PlainRead& r) { read_checker_.OnRead(name, r); },
      [&](const RefusedRead&) { ++results_.refused_reads; },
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
        if (r.records <= unreadable_[node]) return;
        results_.wrong.push_back(absl::StrCat("node ", name, " could not hand back ", r.records,
                                              " records that it dropped"));
      },
      [&](const CopiesCompared& r) {
        peer(node).comparing = false;
        if (r.wrong.empty()) return;
        results_.equal = false;
        results_.wrong.push_back(absl::StrCat("node ", name, ": ", r.wrong));
      },
      [&](const HandoverEnded&) { peer(node).handing_over = false; },
      [&](const Flooded&) { peer(node).flooding = false; });
}

void Group::OnExit(int node) {
  const bool quit = at(node).exit == process::SupervisedNode::Exit::kQuit;
  if (!quit || peer(node).storage_failed) crashes_.OnCrash({node, at(node).incarnation});
}

}  // namespace vigil::chaos
