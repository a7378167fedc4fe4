#include "examples/three_node_demo/scenario.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"

namespace vigil::demo {
namespace {

// Far above what each step should take on a busy machine: they only end waits for something that
// never happens.
constexpr absl::Duration kProcessTimeout = absl::Seconds(30);
constexpr absl::Duration kMasterTimeout = absl::Seconds(30);
constexpr absl::Duration kLoadTimeout = absl::Minutes(10);
constexpr absl::Duration kRejoinTimeout = absl::Seconds(60);
constexpr absl::Duration kConvergeTimeout = absl::Seconds(30);
constexpr absl::Duration kDumpTimeout = absl::Minutes(5);

bool StopsTheMaster(Fault fault) { return fault != Fault::kReplica && fault != Fault::kNone; }

}  // namespace

Scenario::Scenario(const DemoOptions& options, Cluster& cluster, Screen& screen)
    : options_(options), cluster_(cluster), screen_(screen), random_(options.seed) {}

absl::Duration Scenario::Between(absl::Duration low, absl::Duration high) {
  const int64_t span = absl::ToInt64Microseconds(high - low) + 1;
  return low + absl::Microseconds(static_cast<int64_t>(random_() % static_cast<uint64_t>(span)));
}

absl::Status Scenario::AwaitMaster() {
  return cluster_.Await("master", kMasterTimeout, [&] { return cluster_.master().has_value(); });
}

absl::Status Scenario::AwaitInSync() {
  return cluster_.Await("group with all nodes in sync", kRejoinTimeout,
                        [&] { return cluster_.InSync(); });
}

// ---- from nothing to a running load -----------------------------------------

absl::Status Scenario::Begin() {
  screen_.Headline(absl::StrFormat("%d nodes start with empty directories (seed %d)",
                                   cluster_.size(), options_.seed));
  for (int node = 0; node < cluster_.size(); ++node) {
    if (absl::Status s = cluster_.Start(node); !s.ok()) return s;
  }
  if (absl::Status s = cluster_.AwaitAll("opened nodes", kProcessTimeout,
                                         [](const auto& n) { return n.opened; });
      !s.ok()) {
    return s;
  }
  if (absl::Status s = LoadInput(); !s.ok()) return s;
  if (absl::Status s = AwaitInSync(); !s.ok()) return s;
  return cluster_.SetRunning(true);
}

absl::Status Scenario::LoadInput() {
  // If a failover interrupts the loading, which is unlikely, try again.
  for (;;) {
    if (absl::Status s = AwaitMaster(); !s.ok()) return s;
    const absl::StatusOr<bool> loaded = LoadAtMaster();
    if (!loaded.ok()) return loaded.status();
    if (*loaded) return absl::OkStatus();
    if (absl::Status s = cluster_.RunFor(absl::Milliseconds(500)); !s.ok()) return s;
  }
}

absl::StatusOr<bool> Scenario::LoadAtMaster() {
  const int node = *cluster_.master();
  const Member& member = cluster_.member(node);
  const std::string& name = cluster_.at(node).name;
  screen_.Headline(absl::StrCat("the master, ", name, ", loads ",
                                options_.input.empty() ? "nothing" : options_.input));
  if (absl::Status s = cluster_.LoadInput(node); !s.ok()) return s;
  if (absl::Status s = cluster_.Await("end of the load", kLoadTimeout,
                                      [&] { return member.loaded || member.load_failed; });
      !s.ok()) {
    return s;
  }
  if (member.loaded) {
    screen_.Event(absl::StrCat(name, "  loaded ", member.loaded->records,
                               " records, each held by a majority"));
    return true;
  }
  const LoadFailed& failed = *member.load_failed;
  screen_.Event(absl::StrCat(name, "  ", failed.why));
  if (failed.retry) return false;
  return absl::FailedPreconditionError(absl::StrCat("cannot load: ", failed.why));
}

// ---- rounds -----------------------------------------------------------------

absl::Status Scenario::PlayRounds() {
  for (int round = 1; round <= options_.rounds; ++round) {
    screen_.Headline(absl::StrFormat("round %d of %d: all is well", round, options_.rounds));
    const absl::Duration time = Between(options_.round_time, options_.round_time * 1.2);
    if (absl::Status s = cluster_.RunFor(time); !s.ok()) return s;
    if (absl::Status s = PlayRound(round); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status Scenario::PlayRound(int round) {
  if (absl::Status s = AwaitMaster(); !s.ok()) return s;
  const std::string title = absl::StrFormat("round %d of %d: ", round, options_.rounds);
  if (options_.fault == Fault::kNone) return absl::OkStatus();
  if (options_.fault == Fault::kHandover) return HandOver(title);
  if (options_.fault == Fault::kRolling) return RestartInTurn(title);
  const std::vector<int> victims = ChooseVictims();
  const std::string names = absl::StrJoin(victims, " and ", [&](std::string* out, int node) {
    absl::StrAppend(out, cluster_.at(node).name);
  });
  const auto headline = [&](const char* what) {
    screen_.Headline(absl::StrCat(title, names, " ", what));
  };
  headline(options_.fault == Fault::kPause ? "paused" : "killed");
  if (absl::Status s = InjectFault(victims); !s.ok()) return s;

  const int left = cluster_.size() - static_cast<int>(victims.size());
  if (left > cluster_.size() / 2) {
    if (absl::Status s = AwaitRecovery(); !s.ok()) return s;
  }
  // Long enough for the other nodes to notice, and for the stopped ones to miss some writes.
  const absl::Duration away = Between(options_.down_after, options_.down_after * 2);
  if (absl::Status s = cluster_.RunFor(away); !s.ok()) return s;

  headline(options_.fault == Fault::kPause ? "resumed" : "started again");
  if (absl::Status s = Recover(victims); !s.ok()) return s;
  if (absl::Status s = AwaitRecovery(); !s.ok()) return s;
  return AwaitInSync();
}

absl::Status Scenario::HandOver(const std::string& round) {
  const int node = static_cast<int>(random_() % cluster_.nodes().size());
  screen_.Headline(absl::StrCat(round, cluster_.at(node).name, " calls Failover()"));
  cluster_.MarkFault({});
  if (absl::Status s = cluster_.HandOver(node); !s.ok()) return s;
  const auto& result = cluster_.member(node).handed_over;
  if (absl::Status s =
          cluster_.Await("end of the handover", kMasterTimeout, [&] { return result.has_value(); });
      !s.ok()) {
    return s;
  }
  cluster_.MarkFaultEnd();
  if (!result->error.empty()) return absl::InternalError(result->error);
  return AwaitInSync();
}

absl::Status Scenario::RestartInTurn(const std::string& round) {
  for (int node = 0; node < cluster_.size(); ++node) {
    const bool master = cluster_.master() == node;
    screen_.Headline(absl::StrCat(round, cluster_.at(node).name, " is restarted"));
    if (master) cluster_.MarkFault({node});
    if (absl::Status s = cluster_.Quit(node); !s.ok()) return s;
    if (absl::Status s = cluster_.AwaitExits(); !s.ok()) return s;
    if (master) cluster_.MarkFaultEnd();
    if (absl::Status s = cluster_.Start(node); !s.ok()) return s;
    if (absl::Status s = AwaitInSync(); !s.ok()) return s;
  }
  return absl::OkStatus();
}

std::vector<int> Scenario::ChooseVictims() {
  const int master = *cluster_.master();
  std::vector<int> replicas;
  for (int node = 0; node < cluster_.size(); ++node) {
    if (node != master) replicas.push_back(node);
  }
  const int replica = replicas[random_() % replicas.size()];
  switch (options_.fault) {
    case Fault::kKill:
    case Fault::kPause:
      return {master};
    case Fault::kReplica:
      return {replica};
    case Fault::kTwo:
      return {master, replica};
    case Fault::kAll:
      replicas.insert(replicas.begin(), master);
      return replicas;
    case Fault::kHandover:
    case Fault::kRolling:
    case Fault::kNone:
      break;
  }
  return {};
}

absl::Status Scenario::InjectFault(const std::vector<int>& victims) {
  cluster_.MarkFault(victims);
  for (const int node : victims) {
    if (options_.fault == Fault::kPause) {
      cluster_.Pause(node);
    } else {
      cluster_.Kill(node);
    }
  }
  if (options_.fault == Fault::kPause) return absl::OkStatus();
  return cluster_.AwaitExits();
}

absl::Status Scenario::Recover(const std::vector<int>& victims) {
  for (const int node : victims) {
    if (options_.fault == Fault::kPause) {
      cluster_.Resume(node);
    } else if (absl::Status s = cluster_.Start(node); !s.ok()) {
      return s;
    }
  }
  return absl::OkStatus();
}

absl::Status Scenario::AwaitRecovery() {
  return cluster_.Await("acknowledged write after the fault",
                        kMasterTimeout + 10 * options_.down_after,
                        [&] { return cluster_.gaps().recovered(); });
}

// ---- the end ----------------------------------------------------------------

absl::StatusOr<Outcome> Scenario::End() {
  if (absl::Status s = RecoverAll(); !s.ok()) return s;
  screen_.Headline("the load ends");
  if (absl::Status s = cluster_.SetRunning(false); !s.ok()) return s;
  if (absl::Status s = cluster_.Await("group with all nodes at the same index", kConvergeTimeout,
                                      [&] { return cluster_.Converged(); });
      !s.ok()) {
    return s;
  }
  screen_.Headline("every node reads all that it holds");
  if (absl::Status s = cluster_.DumpAll(kDumpTimeout); !s.ok()) return s;
  auto outcome = Conclude();
  if (!outcome.ok()) return outcome;
  if (absl::Status s = CloseAll(); !s.ok()) return s;
  return outcome;
}

absl::Status Scenario::RecoverAll() {
  if (absl::Status s = cluster_.AwaitExits(); !s.ok()) return s;
  for (int node = 0; node < cluster_.size(); ++node) {
    if (cluster_.at(node).paused) cluster_.Resume(node);
    if (cluster_.at(node).child != nullptr) continue;
    if (absl::Status s = cluster_.Start(node); !s.ok()) return s;
  }
  return AwaitInSync();
}

absl::Status Scenario::CloseAll() {
  screen_.Headline("the nodes close");
  screen_.Finish(cluster_.Rows());
  for (int node = 0; node < cluster_.size(); ++node) {
    if (absl::Status s = cluster_.Quit(node); !s.ok()) return s;
  }
  return cluster_.AwaitExits();
}

absl::StatusOr<Outcome> Scenario::Conclude() {
  Outcome outcome{.acknowledged = cluster_.ledger().acknowledged(),
                  .unknown = cluster_.ledger().unknown(),
                  .refused = cluster_.ledger().refused(),
                  .errors_expected = options_.interactive || !IsPlanned(options_.fault),
                  .failovers = cluster_.promotions() - 1,
                  .gaps_ms = cluster_.gaps().gaps_ms(),
                  .cache = cluster_.cache(),
                  .seed = options_.seed};
  if (!options_.interactive && StopsTheMaster(options_.fault)) {
    outcome.failovers_expected = options_.rounds;
  }
  std::vector<double> medians;
  std::vector<DumpedNode> nodes;
  for (int node = 0; node < cluster_.size(); ++node) {
    const process::SupervisedNode& n = cluster_.at(node);
    outcome.epoch = std::max(outcome.epoch, n.state.epoch);
    outcome.keys = std::max(outcome.keys, n.state.keys);
    nodes.push_back({n.name, n.dump_path()});
    if (const uint64_t ns = cluster_.member(node).get_ns_median; ns > 0)
      medians.push_back(static_cast<double>(ns));
  }
  outcome.get_ns_median = static_cast<uint64_t>(Median(medians));

  auto comparison = Compare(cluster_.ledger(), nodes);
  if (!comparison.ok()) return comparison.status();
  outcome.lost = comparison->lost;
  outcome.unexpected = comparison->unexpected;
  outcome.data_equal = comparison->equal;
  outcome.details = std::move(comparison->details);
  return outcome;
}

}  // namespace vigil::demo
