#include "replication/core_driver.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace vigil::replication {
namespace {

// How often a node probes the freshness of its data.
constexpr absl::Duration kProbePeriod = absl::Seconds(1);
// The timeout of a freshness probe. It is much longer than kProbePeriod, because a probe completes
// only when this node has caught up with the master's log as of the probe.
constexpr absl::Duration kProbeTimeout = absl::Minutes(1);

}  // namespace

MessageReceived ToEvent(LinkId link, Message message, const engine::Engine& engine,
                        const StatusSnapshot& snapshot) {
  MessageReceived event{.link = link, .message = std::move(message)};
  if (const Hello* hello = std::get_if<Hello>(&event.message)) {
    // Check whether the log still has the record after the prefix that it shares with the sender's.
    // A concurrent promotion may change the history. That is safe, because the core computes the
    // common index again and compares it with `log_holds_from`.
    const History history = snapshot.history();
    const uint64_t common =
        CommonIndex(hello->history, hello->position.index, history, engine.last_index());
    if (engine.ReadLog(common + 1, 1).ok()) event.log_holds_from = common + 1;
    event.log_follows_staged = hello->staged && engine.ReadLog(hello->staged->last + 1, 1).ok();
  }
  if (const Records* records = std::get_if<Records>(&event.message))
    event.configurations = ConfigurationsIn(records->records);
  return event;
}

CoreDriver::CoreDriver(const Options& options, MemberState state, uint64_t nonce, uint64_t seed,
                       DroppedOptions dropped, const ActionPorts& ports)
    : ports_(ports),
      core_(options, std::move(state), engine_.last_index(), nonce, seed),
      dropped_(engine_, std::move(dropped), ports_.logger) {
  publisher_.Initialize(core_);
}

void CoreDriver::ReportProgress() {
  // Read the byte count before the index, so that the count includes no later record. A node
  // without a disk reports nothing as durable, whatever the engine says.
  LogProgressed log{.bytes = engine_.appended_bytes(),
                    .awaited = publisher_.waiters().in_sync_wanted()};
  log.last = engine_.last_index();
  log.held = engine_.persisted_index();
  log.durable = engine_.memory_only() ? 0 : engine_.durable_index();
  log.loading = engine_.loading();
  if (!engine_.storage_health().ok() && !std::exchange(storage_failed_, true)) {
    LogMessage(ports_.logger, LogSeverity::kWarning,
               std::string(engine_.storage_health().message()));
  }
  if (!engine_.health().ok()) Step(StorageFailed{});
  if (log.last == log_.last && log.held == log_.held && log.durable == log_.durable &&
      log.loading == log_.loading && log.awaited == log_.awaited)
    return;
  log_ = log;
  Step(log);
}

void CoreDriver::Process(Event event) {
  if (std::holds_alternative<Ticked>(event)) return Tick();
  // Tick right after an options change, to apply the new options to the replicas and publish the
  // new priority.
  const bool then_tick = std::holds_alternative<OptionsChanged>(event);
  Step(std::move(event));
  if (then_tick && !ports_.crashed()) Tick();
}

void CoreDriver::Tick() {
  if (auto taken = engine_.TakeDigest()) Step(DigestTaken{*std::move(taken)});
  if (auto check_result = engine_.TakeCheckResult())
    Step(CheckResultApplied{*std::move(check_result)});
  const MonoTime now = ports_.clock.Mono();
  const Ticked tick = TickAfter(now - std::exchange(ticked_at_, now), core_.options());
  WatchDisk(now, tick.stalled);
  // Do not read the clock again. A pause in between would reach the core without being reported.
  Step(tick, now);
  ProbeFreshness(now);
  if (ports_.crashed()) return;
  dropped_.Tidy();
  publisher_.PublishStatus(core_, dropped_.counters());
}

// Decides whether the master should be replaced because its disk hangs or is full.
//
// A disk counts as hanging only while the other members commit records that this disk has not
// written. If they cannot commit without this master, none of them could be promoted either.
//
// A full disk does not count if it has been full ever since the promotion. All members' disks are
// then probably full, and the group needs a master that accepts deletions.
void CoreDriver::WatchDisk(MonoTime now, bool stalled) {
  const uint64_t held = core_.options().all_synced ? log_.durable : log_.held;
  const bool lacks = !engine_.shortage().ok();
  had_room_as_master_ = core_.is_master() && (had_room_as_master_ || !lacks);
  const bool ran_out = had_room_as_master_ && lacks && core_.master()->commit_point().replicas >= 2;
  const bool awaited =
      core_.is_master() && !storage_failed_ && (core_.master()->commit() > held || ran_out);
  if (!core_.is_master()) disk_watchdog_ = {};
  const bool hangs = disk_watchdog_.Hangs(now, held, awaited && !stalled,
                                          disk_back_off_.Patience(core_.options()));
  disk_back_off_.Update(hangs, core_.options(), now);
  publisher_.set_disk_hangs(hangs);
}

// Periodically requests a read index, so that local reads know how stale the data are even if there
// are no linearizable reads. Nobody receives the answer, which only advances fresh_as_of().
//
// A replica's probe waits for a master, and completes as soon as the replica has caught up. An
// isolated master's probe would fail at once, so that probe is put off until the isolation ends.
void CoreDriver::ProbeFreshness(MonoTime now) {
  if (now - probed_at_ < kProbePeriod || core_.is_isolated()) return;
  probed_at_ = now;
  // If the previous probe has not succeeded, the node's reads may be waiting for this one.
  const bool is_routine = now - publisher_.snapshot().fresh_as_of() < 1.5 * kProbePeriod;
  Step(ReadAsked{.token = 0, .deadline = now + kProbeTimeout, .is_routine = is_routine});
}

void CoreDriver::Step(Event event, MonoTime now) {
  const uint64_t commit = core_.commit();
  Actions actions = core_.Step(std::move(event), now);
  // Execute the actions before publishing, so that no state becomes visible before it is on disk.
  for (Event& outcome : ExecuteActions(actions, ports_, core_, dropped_, log_limiter_))
    Step(std::move(outcome));
  if (ports_.crashed()) return;
  publisher_.PublishCommit(core_);
  // Send the new commit index to the replicas.
  if (core_.commit() != commit) engine_.WakeFollower();
  if (core_.is_master()) AwaitDisk(core_.master()->commit_point());
  if (!actions.empty() || publisher_.SettledChanged(core_))
    publisher_.PublishStatus(core_, dropped_.counters());
}

// The master's own disk write counts towards the quorum. If a replica has already acknowledged an
// uncommitted record that is not written here yet, that write may commit it, so ask to be woken by
// the write. Otherwise a commit needs another acknowledgement, which wakes the core anyway.
void CoreDriver::AwaitDisk(const CommitPoint& commit) {
  if (commit.held_by[0] > std::max(commit.index, log_.held)) engine_.WakeOnPersisted(log_.held + 1);
}

}  // namespace vigil::replication
