// Every short history of a new master's in-sync replicas (protocol.md, "In-sync replicas"). The state
// is small, so the search runs the product's own InSyncReplicas.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replication/core/in_sync_replicas.h"

namespace vigil::in_sync_test {
namespace {

using replication::InSyncReplicas;

constexpr uint64_t kEpochRecord = 1;
const absl::Duration kHalfPatience = InSyncReplicas::kPatience / 2;

struct Replica {
  NodeId id;
  uint64_t applied = 0;
  bool has_left = false;  // True once a stream of the replica has ended.
};

struct State {
  InSyncReplicas set{kEpochRecord};
  std::array<Replica, 2> replicas = {{{NodeId{1}}, {NodeId{2}}}};
  std::vector<MonoTime> written_at = {};  // For each record after the epoch record.
  MonoTime now = {};
  std::string steps = {};

  uint64_t last() const { return kEpochRecord + written_at.size(); }
};

// Returns the promise that `state` breaks, or "".
std::string Broken(const State& state) {
  const uint64_t returned = state.set.released();
  for (const Replica& replica : state.replicas) {
    if (replica.applied >= returned) continue;
    if (state.set.IsInSync(replica.id)) return "a replica in sync lacks a write";
    if (returned > kEpochRecord && !replica.has_left &&
        state.now - MonoTime{} < InSyncReplicas::kPatience)
      return "a write has returned before a living node could follow";
  }
  for (uint64_t index = std::max(returned, kEpochRecord) + 1; index <= state.last(); ++index) {
    if (state.now - state.written_at[index - kEpochRecord - 1] >= InSyncReplicas::kPatience)
      return "a write waits for too long";
  }
  return "";
}

std::vector<State> Successors(const State& from) {
  std::vector<State> next;
  const auto step = [&](const std::string& name) -> State& {
    next.push_back(from);
    absl::StrAppend(&next.back().steps, name, "; ");
    return next.back();
  };
  State& written = step("write");
  written.written_at.push_back(written.now);
  written.set.OnLog(written.last(), written.last(), written.now);
  State& later = step("tick");
  later.now = later.now + kHalfPatience;
  later.set.OnTick(later.now);
  for (size_t i = 0; i < from.replicas.size(); ++i) {
    State& applied = step(absl::StrCat(i, " applies a record"));
    Replica& replica = applied.replicas[i];
    replica.applied = std::min(replica.applied + 1, applied.last());
    applied.set.OnApplied(replica.id, replica.applied, applied.now);
    State& left = step(absl::StrCat(i, " loses its stream"));
    left.replicas[i].has_left = true;
    left.set.OnUnlinked(left.replicas[i].id);
  }
  return next;
}

// Returns the first broken promise within `depth` steps, with the steps, or "".
std::string Search(const State& from, int depth) {
  if (const std::string broken = Broken(from); !broken.empty()) return from.steps + broken;
  if (depth == 0) return "";
  for (const State& next : Successors(from)) {
    if (std::string found = Search(next, depth - 1); !found.empty()) return found;
  }
  return "";
}

TEST(InSyncModel, NoReplicaInSyncLacksAWriteAndNoWriteWaitsLong) {
  State start;
  start.set.Expect({start.replicas[0].id, start.replicas[1].id}, start.now);
  EXPECT_EQ(Search(start, /*depth=*/7), "");
}

TEST(InSyncModel, AMasterThatExpectsNobodyLeavesEveryoneBehind) {
  EXPECT_EQ(Search(State(), /*depth=*/1),
            "write; a write has returned before a living node could follow");
}

}  // namespace
}  // namespace vigil::in_sync_test
