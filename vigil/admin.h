// Admin: what an operator does with one node, in this process or in another.
//
//   node->admin().AddMember("d");                  // in the master's process
//   client->admin().AddMember("d");                // from outside: the master
//   client->admin("b").Backup("/var/backups/b");   // from outside: node b
//
// "This node" is the node that the Admin stands for. Through a Client each call may also fail as
// client.h says.
//
// Thread-safety: all methods may be called from any thread.
#ifndef VIGIL_ADMIN_H_
#define VIGIL_ADMIN_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/options.h"
#include "vigil/security.h"
#include "vigil/status.h"
#include "vigil/task.h"

#pragma GCC visibility push(default)
namespace vigil {

// The result of Admin::Recover.
struct RecoveryReport {
  // The names of the surviving and of the lost members. The survivors are the only members from now
  // on, and the lost members are removed.
  std::vector<std::string> survivors = {};
  std::vector<std::string> lost = {};
  // The survivor with the newest data, and the epoch and index of its last record when the call
  // began. The group continues from that record.
  std::string master = {};
  uint64_t epoch = 0;
  uint64_t index = 0;
  // Describes which acknowledged writes may be missing, and why. Empty if no write that a quorum
  // held can be missing.
  std::string possible_loss = {};
};

struct RecoverOptions {
  // Only report what a recovery would do now.
  bool dry_run = false;
  // How long the call may take. Longer values are capped at 24 hours.
  Duration timeout = absl::Seconds(60);
  // The report of a dry run that an operator has approved. The call fails with kAborted if the
  // survivors have changed since that report, or have less data.
  std::optional<RecoveryReport> confirmed = {};
};

class Admin {
 public:
  Admin(const Admin&) = delete;
  Admin& operator=(const Admin&) = delete;

  // --- Members. The master changes the membership at run time, one change at a time.
  // NodeStatus::members lists the members. Each change is recorded in the log, so a committed
  // change survives every failover. Every Ack keeps its guarantee while a change is in progress.
  //
  // Open a new node with Options::join, and from then on open every other node with that option,
  // too. The new node follows the master, and the call waits until the node has caught up. Writes
  // continue meanwhile. OK means that the change is committed.
  //   kFailedPrecondition  this node is not the master; MasterOf(status) names
  //                        it. Or it is a private store. Nothing was changed
  //   kNotFound            no member has this name (RemoveMember: and no read
  //                        replica)
  //   kAlreadyExists       the node is a member already, or, for
  //                        AddReadReplica, a read replica
  //   kInvalidArgument     the group would have more than 7 members, or none,
  //                        or more than 32 read replicas. Or this node is the
  //                        only member and lacks Options::join, and the change
  //                        would give another node a vote
  //   kUnavailable         another change is in progress; or, until the time-out,
  //                        the new node did not follow this node or had not
  //                        caught up, two nodes had its name, or too few members
  //                        were reachable; nothing was changed; try again
  //   kDeadlineExceeded    the change has begun, but was not committed in time
  //                        or before this node lost its role: the outcome is
  //                        unknown, and NodeStatus::members will show it
  //   kCancelled           the node is being destroyed; the outcome is unknown
  // Time-outs are capped at 24 hours.

  // Promotes a joining node or a read replica to a voting member.
  [[nodiscard]] virtual absl::Status AddMember(const std::string& name,
                                               Duration timeout = absl::Seconds(60)) = 0;
  // Records a joining node as a read replica. A read replica follows the master, serves reads and
  // forwards writes. It does not count towards any Ack, and is never promoted.
  [[nodiscard]] virtual absl::Status AddReadReplica(const std::string& name,
                                                    Duration timeout = absl::Seconds(60)) = 0;
  // Removes a member or a read replica. The node may be down, as long as a majority of the old
  // members and a majority of the new members are up. A master that removes itself steps down
  // afterwards. A removed node keeps running as an unrecorded node (MemberKind::kNewcomer), so
  // destroy it before its name is used again.
  [[nodiscard]] virtual absl::Status RemoveMember(const std::string& name,
                                                  Duration timeout = absl::Seconds(60)) = 0;
  // Replaces the member or read replica `name` with the joining node `newcomer` in one step. The
  // sizes of the group and of its quorums do not change. This call is not needed for a node that
  // returns under its old name and address without its data. Such a node becomes a member again
  // automatically once it has caught up (NodeStatus::kind).
  [[nodiscard]] virtual absl::Status ReplaceMember(const std::string& name,
                                                   const std::string& newcomer,
                                                   Duration timeout = absl::Seconds(60)) = 0;
  // Records a new address for a member or read replica, which keeps its identity and its data. The
  // node may be down, as long as a majority is up. Afterwards, open the node at the new address
  // with Options::moved_from. Until then the node counts as down.
  //   kAlreadyExists    that node or another node already has this address
  //   kInvalidArgument  `address` is malformed, or `name` is the master (call
  //                     Failover first)
  [[nodiscard]] virtual absl::Status MoveMember(const std::string& name, const std::string& address,
                                                Duration timeout = absl::Seconds(60)) = 0;

  // Ends the Options::rollback_window of all nodes. The group moves to the newest protocol now, and
  // refuses nodes of the previous version from then on. It is not an error if the group already
  // uses that protocol. Returns the errors listed above, and:
  //   kUnavailable  until the time-out a node ran an older version or was not connected. The
  //                 message names it; nothing was changed
  [[nodiscard]] virtual absl::Status FinishUpgrade(Duration timeout = absl::Seconds(10)) = 0;

  // --- Handover and recovery.

  // Makes the member `target` the master. If `target` is empty, the successor is the other member
  // with the lowest priority and the newest data. May be called on any member or read replica.
  //
  // The master waits until its successor has caught up. It then pauses new writes for some
  // milliseconds, until the successor accepts them. No acknowledged write is lost, whatever its
  // Ack. A writer sees an error only if its write may not be forwarded, or if the write waits for a
  // third node or a disk that is down or a second behind.
  //
  // OK means that the new master accepts writes. It is not an error if `target` was already the
  // master. After the following errors nothing was changed:
  //   kNotFound            no member has this name
  //   kFailedPrecondition  the target, or every other member, cannot be master: it
  //                        is a read replica, has priority 0, or is unhealthy. Or
  //                        this is a private store
  //   kUnavailable         the target is down, or too many members are down; or,
  //                        until the time-out, there was no master or the target
  //                        was in a sync
  // After the following errors the master may still change, which role() will show:
  //   kAborted             one of the conditions above arose after the master had
  //                        received the request
  //   kDeadlineExceeded    the master was asked, but the handover did not end in
  //                        time; the master's log says why
  //   kCancelled           the node is being destroyed
  [[nodiscard]] virtual absl::Status Failover(const std::string& target = {},
                                              Duration timeout = absl::Seconds(10)) = 0;

  // Forces the recovery of a group that has permanently lost its majority. The members that this
  // node can reach become the whole group, and the member with the newest data becomes the master.
  // Acknowledged writes that only the lost members had are lost, so check a dry run first. May be
  // called on any surviving member.
  //
  // OK means that there is a master, and that every survivor has the new list of members. A lost
  // member that returns is refused until its data_dir is emptied. However, lost members that are
  // still running and cannot reach any survivor continue as a second group.
  //   kFailedPrecondition  the group has a master or can elect one, this node is
  //                        no member, or no survivor has data; nothing was changed
  //   kUnavailable         until the time-out it was not known who is up, or the
  //                        best survivor was still loading; nothing was changed
  //   kAborted             RecoverOptions::confirmed is outdated; nothing was changed
  //   kDeadlineExceeded    the outcome is unknown; NodeStatus::members will show it
  //   kCancelled           the node is being destroyed; the outcome is unknown
  [[nodiscard]] virtual absl::StatusOr<RecoveryReport> Recover(
      const RecoverOptions& options = {}) = 0;

  // --- Checks, backups and options.

  // Compares the data of all members and read replicas now, at one index of the log, while reads
  // and writes continue. Must be called on the master. Each node uses up to half a core for the
  // check (NodeStatus::tasks). OK means that there is a report, even if copies differ: see
  // DifferingCopies and CopyReport::compared. A node whose copy differs from the majority's then
  // repairs itself (Options::auto_repair).
  //   kFailedPrecondition  this node is not the master; MasterOf(status) names it
  //   kAborted             the master changed or lacked memory meanwhile; try again
  //   kDeadlineExceeded    options.timeout has passed
  //   kCancelled           options.cancel was requested, or the node is being destroyed
  // After kDeadlineExceeded or kCancelled the check may continue in the background.
  [[nodiscard]] virtual absl::StatusOr<CheckReport> Check(const TaskOptions& options = {}) = 0;

  // Copies all persisted data to the new directory `dir` on this node's machine, while reads and
  // writes continue. OK means that the backup is complete and synced. Only the owner of the files
  // can read the backup. See vigil/backup.h.
  //   kFailedPrecondition  `dir` is a symbolic link or is not empty, `dir`.tmp
  //                        exists (perhaps left by a killed backup), the parent
  //                        does not exist, or this node has no data_dir
  //   kAborted             the role, the epoch or the members changed
  //                        meanwhile; nothing is left behind; try again
  //   kDataLoss            a file of the data_dir is damaged; nothing is left
  //                        behind. Back up another node
  //   kResourceExhausted   the node's own disk is full (NodeStatus::health), or the
  //                        backup would fill it
  //   kInternal            the disk failed; nothing is left behind
  //   kUnavailable         another backup of this node is running, or was given
  //                        up but still waits for the disk; or this node does not
  //                        have the data of its group yet; try again later
  //   kDeadlineExceeded    options.timeout has passed
  //   kCancelled           options.cancel was requested, or the node is being destroyed
  // After kDeadlineExceeded or kCancelled the partial copy is removed as soon as the disk responds.
  [[nodiscard]] virtual absl::Status Backup(const std::string& dir,
                                            const TaskOptions& options = {}) = 0;

  // Like NodeAdmin::SetOptions and GetOptions, but with the options as text, in the format of
  // ParseOptions and FormatOptions. ConfigGet returns the values that are in force in the group for
  // databases, max_key_bytes, max_value_bytes and the default eviction policy. GetOptions returns
  // the values that this node was configured with.
  [[nodiscard]] virtual absl::Status ConfigSet(const OptionTexts& options) = 0;
  virtual absl::StatusOr<OptionTexts> ConfigGet() const = 0;

 protected:
  Admin() = default;
  virtual ~Admin() = default;
};

// The Admin of a node in this process. It adds operations that a Client does not offer.
class NodeAdmin : public Admin {
 public:
  // Writes a snapshot of all keys to disk and syncs it, as Redis' SAVE does. May be called on any
  // node. A checkpoint makes the next Open faster. No Ack depends on checkpoints, and the node
  // writes them regularly by itself. Reads and writes continue meanwhile.
  //   kFailedPrecondition  this node has no data_dir
  //   kUnavailable         another Checkpoint call, a full sync or a rewind is running
  //   kResourceExhausted   the snapshot does not fit on the volume
  //   kInternal            the disk failed
  //   kDeadlineExceeded    options.timeout has passed
  //   kCancelled           options.cancel was requested, or the node is being destroyed
  // After kDeadlineExceeded or kCancelled the checkpoint may continue in the background.
  [[nodiscard]] virtual absl::Status Checkpoint(const TaskOptions& options = {}) = 0;

  // Waits until all writes that this node has are synced to its disk. May be called on any node.
  // Costs one fsync, however many keys there are. Returns the same errors as Checkpoint.
  [[nodiscard]] virtual absl::Status SyncLog(const TaskOptions& options = {}) = 0;

  // Makes this node the master and the only member, as Redis' REPLICAOF NO ONE does. When the other
  // nodes learn of the takeover, they follow this node, drop the writes that this node lacks, and
  // get their votes back. However, an old master that the witnesses can still reach stays the
  // master. OK means that this node accepts writes.
  //   kFailedPrecondition  this node or its group has FailoverMode::kStrict
  //   kDeadlineExceeded    this node has no usable data, or did not become master in time
  //   kCancelled           the node is being destroyed; the outcome is unknown
  [[nodiscard]] virtual absl::Status TakeOver(Duration timeout = absl::Seconds(10)) = 0;

  // Changes options of this node. Either all of `changes` are applied, or none. Other nodes are not
  // affected, and the changes are not saved for the next Open. (But the group remembers its
  // master's max_memory and eviction: see Options.)
  //
  // Writes that begin afterwards obey the new values. The other members learn of a new priority or
  // new labels within a second. Updates to and from read replicas take longer (docs/operations.md,
  // "Read replicas").
  //
  // On a master, a new max_memory or eviction is a record in the log, and the call waits until a
  // quorum holds it.
  //   kInvalidArgument   an option would be out of range; nothing was changed
  //   kDeadlineExceeded  the options are changed, but no quorum has recorded the limit
  //                      within ten seconds, so a failover may forget it; call again
  [[nodiscard]] virtual absl::Status SetOptions(const OptionChanges& changes) = 0;
  // Returns the options given to Open, with the changes made by SetOptions. The result does not
  // reflect UpdateSecurity or membership changes.
  virtual Options GetOptions() const = 0;

  // Replaces Options::security. New connections use the new certificates and secrets. A peer that
  // was authenticated under the old ones must be authenticated again before its next call. If a
  // secret or an authority is removed, or a client's access is lowered, the streams that peers have
  // opened end, and the peers that still have access reconnect.
  //   kInvalidArgument     an option is out of range, or the certificates and
  //                        keys cannot be read or do not fit together; nothing
  //                        was changed
  //   kFailedPrecondition  the update would switch TLS or client_certificates
  //                        on or off
  //   kUnavailable         another update is running, or was given up but still
  //                        waits for the disk with its files
  //   kDeadlineExceeded    the files could not be read in time; nothing was
  //                        changed
  //   kCancelled           the node is being destroyed; nothing was changed
  [[nodiscard]] virtual absl::Status UpdateSecurity(const SecurityOptions& security,
                                                    Duration timeout = absl::Seconds(10)) = 0;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_ADMIN_H_
