#include "tests/simulation/cache_nodes/fill_load.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "replication/core/autopilot.h"
#include "vigil/internal/cache/cache_call.h"

namespace vigil::simulation {
namespace {

constexpr absl::Duration kLoadPeriod = absl::Milliseconds(8);

void LoadNewValue(Pod& pod, const std::string& key, size_t bytes) {
  const auto load = [bytes](const auto&, Done<internal::LoadedEntries> loaded) {
    internal::LoadedEntries entries(1);
    entries[0].value = std::string(bytes, 'v');
    loaded(std::move(entries));
  };
  const auto cache = std::make_shared<const CacheRef>(
      CacheRef{pod.service(), *pod.service()->Register("bulk"), {.ttl = absl::Hours(1)}});
  const auto call = std::make_shared<CacheCall>(
      cache, CacheCall::Request{[](size_t, auto&) { return true; }, load});
  call->AddKey(0, key).IgnoreError();  // This is not inside a loader.
  call->Begin([](const absl::Status&) {});
}

}  // namespace

std::string FillLoad::Run() {
  world_.profile.script == Script::kNarrowLinks ? PlayNarrowLinks() : PlaySlowReplica();
  return fleet_.violation();
}

// With large values, the pods load 8 MB a second, and the master can send 1.5 to 3 MB a second to
// each replica. With small values, all these sizes are an eighth as large.
void FillLoad::PlayNarrowLinks() {
  constexpr int kSeconds = 4;
  StartPods(3 + world_.random.Uniform(7));
  if (!ok()) return;
  loaders_ = fleet_.living();
  const uint64_t divisor = world_.random.Uniform(2) == 0 ? 1 : 8;
  value_bytes_max_ = (128 << 10) / divisor;
  const uint64_t share = (1'500'000 + world_.random.Uniform(1'500'000)) / divisor;
  world_.Fault("narrow_links", "*");
  for (const Pod* pod : loaders_)
    world_.network.LimitBandwidth(pod->machine(), share * (loaders_.size() - 1));
  RunChecked(absl::Seconds(kSeconds));
  if (DeferredBatches() == 0) fleet_.Fail("the status shows no deferred fill");
  if (master_->node().engine().appended_bytes() < kSeconds * share / 3)
    fleet_.Fail("the fills use less than a third of the bandwidth");
}

// The pods load 250 KB a second.
void FillLoad::PlaySlowReplica() {
  StartPods(replication::kMembersMax + 1);
  if (!ok()) return;
  const replication::Configuration voters = master_->node().member().core().configuration();
  Pod& slow = **std::ranges::find_if(
      fleet_.living(), [&](const Pod* pod) { return voters.Find(pod->node().name()) == nullptr; });
  loaders_ = fleet_.living();
  std::erase(loaders_, &slow);
  value_bytes_max_ = 4000;

  // A new master's window is small, and may defer the first fills although all links are healthy.
  RunChecked(absl::Seconds(1));
  const uint64_t deferred_at_start = DeferredBatches();

  world_.Fault("slow_link", slow.node().name());
  world_.network.LimitBandwidth(slow.machine(), 10'000 + world_.random.Uniform(30'000));
  RunChecked(absl::Seconds(6));
  if (IsInSync(slow)) fleet_.Fail("a replica stays in sync over a link that is too slow");
  if (DeferredBatches() > deferred_at_start)
    fleet_.Fail("a slow replica holds back the fills of the others");
  world_.network.LimitBandwidth(slow.machine(), 0);
  Await(absl::Seconds(20), "a replica with a healed link stays out of sync",
        [&] { return IsInSync(slow); });

  // This pause is too short to end the stream, so the replica must pass its probation.
  world_.Fault("pause", slow.node().name());
  slow.Pause();
  RunChecked(absl::Milliseconds(500));
  slow.Resume();
  if (IsInSync(slow)) fleet_.Fail("a paused replica stays in sync");
  fleet_.clients().Rest(true);
  Await(absl::Seconds(6), "a replica that keeps up stays out of sync",
        [&] { return IsInSync(slow); });
}

void FillLoad::StartPods(size_t count) {
  for (size_t i = 0; i < count; ++i) fleet_.Start();
  Await(absl::Seconds(30), "the pods form no group", [&] {
    const auto master = std::ranges::find_if(fleet_.living(), [](const Pod* pod) {
      return pod->ready() && pod->node().member().core().is_master();
    });
    if (master == fleet_.living().end()) return false;
    master_ = *master;
    const replication::Configuration& voters = master_->node().member().core().configuration();
    return !voters.joint() &&
           voters.size() == replication::OddVotersAmong(static_cast<int>(count)) &&
           std::ranges::all_of(fleet_.living(), [&](const Pod* pod) {
             return pod == master_ || (pod->ready() && IsInSync(*pod));
           });
  });
}

void FillLoad::Step() {
  if (!loaders_.empty()) {
    Pod& pod = *loaders_[world_.random.Uniform(loaders_.size())];
    LoadNewValue(pod, absl::StrCat(++loads_), world_.random.Uniform(value_bytes_max_ + 1));
  }
  world_.scheduler.RunUntil(world_.scheduler.now() + kLoadPeriod, [this] { return !ok(); });
}

void FillLoad::RunChecked(absl::Duration time) {
  const auto unanswered = std::make_shared<int>(0);
  const MonoTime end = world_.scheduler.now() + time;
  for (int step = 0; ok() && (world_.scheduler.now() < end || *unanswered > 0); ++step) {
    const MonoTime now = world_.scheduler.now();
    if (step % 16 == 0 && now < end) {
      ++*unanswered;
      const Pod& pod = *loaders_[world_.random.Uniform(loaders_.size())];
      fleet_.clients().Invalidate(pod, [this, now, unanswered](const absl::Status& status) {
        --*unanswered;
        if (!status.ok()) fleet_.Fail("fills make an invalidation fail: " + status.ToString());
        if (world_.scheduler.now() - now > absl::Seconds(1))
          fleet_.Fail("fills delay an invalidation by more than a second");
      });
    }
    for (const Pod* pod : loaders_) {
      // Three seconds are the least max_staleness.
      if (pod->confirmed_at() + absl::Seconds(3) < pod->clock().Mono())
        fleet_.Fail("fills make " + pod->node().name() + " unconfirmed");
      if (pod != master_ && !IsInSync(*pod))
        fleet_.Fail("fills put " + pod->node().name() + " out of sync");
    }
    Step();
  }
}

void FillLoad::Await(absl::Duration timeout, const char* otherwise,
                     absl::FunctionRef<bool()> done) {
  const MonoTime end = world_.scheduler.now() + timeout;
  while (ok() && !done()) {
    if (world_.scheduler.now() >= end) fleet_.Fail(otherwise);
    Step();
  }
}

bool FillLoad::IsInSync(const Pod& pod) const {
  return std::ranges::any_of(master_->node().member().status().replicas, [&](const auto& each) {
    return each.first.name == pod.node().name() && each.second.in_sync;
  });
}

uint64_t FillLoad::DeferredBatches() const {
  return master_->node().writes().writer().admission().back_pressure({}).deferred_fill_batches;
}

}  // namespace vigil::simulation
