// StatusPublisher: publishes the core's state to the rest of the node.
//
//   - PublishCommit() copies the commit point to the StatusSnapshot and to the FeedMarks, and wakes
//     the writers that wait for the commit.
//   - PublishStatus() copies the full status to the StatusSnapshot, and calls the callback
//     `on_role` if the role or the result of the consistency check has changed.
//
// Both functions call the callback `on_log` if the log's readers may be able to continue.
//
// Thread-safety: snapshot() and waiters() are thread-safe. The rest is for the thread that runs the
// core.
// Lifetime: the references given to the constructor must outlive it.
#ifndef VIGIL_REPLICATION_STATUS_PUBLISHER_H_
#define VIGIL_REPLICATION_STATUS_PUBLISHER_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "engine/engine.h"
#include "replication/commit_waiters.h"
#include "replication/core/replication_core.h"
#include "replication/protocol/options.h"
#include "replication/status_snapshot.h"
#include "replication/stream/feed_source.h"
#include "replication/stream/links.h"
#include "vigil/status.h"

namespace vigil::replication {

class StatusPublisher {
 public:
  // Replicator's constructor describes `on_role` and `on_log`.
  StatusPublisher(const Options& options, const engine::Engine& engine, Links& links,
                  FeedMarks& marks, std::function<void()> on_role, std::function<void()> on_log);

  StatusSnapshot& snapshot() { return snapshot_; }
  const StatusSnapshot& snapshot() const { return snapshot_; }
  CommitWaiters& waiters() { return waiters_; }
  const CommitWaiters& waiters() const { return waiters_; }

  // Publishes the initial status, without calling `on_role`.
  void Initialize(const ReplicationCore& core) { UpdateStatus(core, {}); }
  // Publishes the commit point. Cheap enough to call after every step.
  void PublishCommit(const ReplicationCore& core);
  // Publishes the full status. This copies the configuration, so it is too expensive to call for
  // every acknowledgement.
  void PublishStatus(const ReplicationCore& core, const DroppedCounters& dropped);
  // True if is_settled_master() differs from the published value. It can change in a step without
  // actions, and the status must then be published too.
  bool SettledChanged(const ReplicationCore& core) const {
    return core.is_settled_master() != reported_settled_;
  }
  // Sends a ReadIndex round to the replicas, which echo it (see AskRound).
  void PublishRound(uint64_t round);
  // Notifies the log's readers that they may be able to continue.
  void NotifyLog() const;
  // Called when the member stops. Notifies waiting writers that no further commit will happen.
  void EndEpoch();

  // These values take effect at the next PublishStatus().
  void set_role_reason(std::string why) { role_reason_ = std::move(why); }
  void set_disk_hangs(bool hangs) { disk_hangs_ = hangs; }

 private:
  void RankLinks(const ReplicationCore& core);
  bool UpdateStatus(const ReplicationCore& core, const DroppedCounters& dropped);

  const std::string address_;
  const engine::Engine& engine_;
  Links& links_;
  FeedMarks& marks_;
  const std::function<void()> on_role_;
  const std::function<void()> on_log_;
  StatusSnapshot snapshot_;
  CommitWaiters waiters_;
  // The streams to the replicas that acknowledge first (MasterCore::QuickReplicas).
  std::vector<LinkId> quick_;
  std::vector<LinkId> non_voters_;
  std::vector<LinkId> out_of_sync_;
  std::string role_reason_ = "started";
  bool disk_hangs_ = false;
  bool reported_settled_ = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STATUS_PUBLISHER_H_
