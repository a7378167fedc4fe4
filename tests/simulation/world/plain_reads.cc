#include "tests/simulation/world/plain_reads.h"

#include <algorithm>
#include <functional>

#include "absl/strings/str_cat.h"
#include "engine/command/acks.h"

namespace vigil::simulation {
namespace {

// A node measures max_staleness by its own clock, which may be slow by a twentieth.
const absl::Duration kOverdueAfter = Process::kMaxStaleness * 20 / 19;

void RaiseTo(const Position& record, std::map<Epoch, uint64_t>& newest) {
  newest[record.epoch] = std::max(newest[record.epoch], record.index);
}

}  // namespace

void PlainReads::Start() {
  world_.checks.on_returned = std::bind_front(&PlainReads::OnReturned, this);
  Next();
}

void PlainReads::OnReturned(const Position& record, Ack ack) {
  if (IsQuorum(ack)) recent_.push_back({record, world_.scheduler.now()});
  if (!internal::AwaitsInSync(ack)) return;
  in_sync_.OnReturned(record);
}

void PlainReads::Next() {
  world_.scheduler.After(absl::Milliseconds(50), [this] {
    const MonoTime now = world_.scheduler.now();
    for (; !recent_.empty() && now - recent_.front().at > kOverdueAfter; recent_.pop_front())
      RaiseTo(recent_.front().record, overdue_);
    for (const auto& node : processes_) {
      if (!node->alive() || node->paused()) continue;
      Read(*node);
      CheckVersions(*node);
    }
    Next();
  });
}

void PlainReads::Read(Process& node) {
  // Open returns only when a sole member has promoted itself, so nobody can read before that.
  if (node.member().confirmed_at() == MonoTime::InfiniteFuture() &&
      node.member().view().role != replication::Role::kMaster)
    return;
  if (!node.staleness().Allows()) {
    ++world_.faults["stale_read_refused"];
    return;
  }
  // After a loss that the guarantees allow, two sides may each have a quorum of their own.
  if (!IsQuorum(world_.profile.promised_default()) || world_.checks.HasExcusedAny() ||
      world_.checks.IsGivenUp(node.machine()) || node.engine().loading())
    return;
  ++world_.faults["plain_read"];
  const Branch data = node.member().branch();
  for (const auto& [author, index] : overdue_) {
    const Position record{author, index};
    if (data.Holds(record)) continue;
    world_.checks.Fail(absl::StrCat("read: ", node.name(), " serves data without the write at ",
                                    ToString(record), ", which is older than max_staleness"));
  }
}

void PlainReads::CheckVersions(Process& node) {
  const Branch data = node.member().branch();
  if (data.history.empty() || node.engine().loading()) return;
  for (const auto& [epoch_id, write] : versions_) {
    if (write.index > data.last || !data.history.Shares(epoch_id, write.index) || data.Holds(write))
      continue;
    world_.checks.Fail(absl::StrCat("read: the version of the write at ", ToString(write),
                                    " matches another write on ", node.name()));
  }
  Position& newest = versions_[IdOf(data.history.last_epoch())];
  if (data.last > newest.index) newest = data.history.PositionAt(data.last);
}

}  // namespace vigil::simulation
