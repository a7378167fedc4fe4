// Admin: what an operator does with one node, in this process or in another.
//
//   node->admin().AddMember("d");                  // in the master's process
//   client->admin().AddMember("d");                // from outside: the master
//   client->admin("b").Backup("/var/backups/b");   // from outside: node b
//
// "This node" is the node that the Admin stands for. Through a Client each call may
// also fail as client.h says.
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

// The result and the arguments of Admin::Recover.
struct RecoveryReport {
  // Names. The survivors are the members from now on; the lost ones are removed.
  std::vector<std::string> survivors = {};
  std::vector<std::string> lost = {};
  // The survivor with the newest data, and the last record that it had when the
  // call began. The group goes on from there.
  std::string master = {};
  uint64_t epoch = 0;
  uint64_t index = 0;
  // Which acknowledged writes may be missing, and why. Empty: none that a quorum
  // held.
  std::string possible_loss = {};
};

struct RecoverOptions {
  // Only report what a recovery would do now.
  bool dry_run = false;
  // More than 24 hours count as 24 hours.
  Duration timeout = absl::Seconds(60);
  // The report of a dry run that somebody has agreed to. If the survivors are no
  // longer these, or have less data, the call fails with kAborted.
  std::optional<RecoveryReport> confirmed = {};
};

class Admin {
 public:
  Admin(const Admin&) = delete;
  Admin& operator=(const Admin&) = delete;

  // --- Members. The master changes them at run time, one change at a time;
  // NodeStatus::members lists them. A change is recorded in the log: once made
  // it survives every failover, and every Ack keeps its promise while the
  // change is under way. Open the new node with Options::join, and from then
  // on every other node, too (see there). The new node follows the master, and
  // the call waits until it has caught up; writes go on meanwhile. OK means
  // that the change is committed.
  //   kFailedPrecondition  this node is not the master; MasterOf(status) names
  //                        it. Or it is a private store. Nothing was changed
  //   kNotFound            no member has this name (RemoveMember: and no read
  //                        replica)
  //   kAlreadyExists       the node is a member already, or, for
  //                        AddReadReplica, a read replica
  //   kInvalidArgument     the group would have more than 7 members, or none,
  //                        or more than 32 read replicas
  //   kUnavailable         another change is under way; or until the time-out
  //                        the new node did not follow this one or had not
  //                        caught up, two nodes had its name, or too few members
  //                        were in reach; nothing was changed; try again
  //   kDeadlineExceeded    the change has begun, but was not committed in time
  //                        or before this node lost its role: the outcome is
  //                        unknown, and NodeStatus::members will show it
  //   kCancelled           the node is being destroyed; the outcome is unknown
  // A time-out of more than 24 hours counts as 24 hours.

  // Makes a newcomer or a read replica a voting member.
  [[nodiscard]] virtual absl::Status AddMember(const std::string& name,
                                               Duration timeout = absl::Seconds(60)) = 0;
  // Makes a newcomer a read replica: it follows the master, serves reads and
  // forwards writes, but it counts for no Ack and is never promoted.
  [[nodiscard]] virtual absl::Status AddReadReplica(const std::string& name,
                                                    Duration timeout = absl::Seconds(60)) = 0;
  // Removes a member or a read replica. It may be down, as long as a majority
  // of the old members and a majority of the new ones are up. A master that
  // removes itself steps down afterwards. A removed node continues as a
  // newcomer; destroy it before its name is used again.
  [[nodiscard]] virtual absl::Status RemoveMember(const std::string& name,
                                                  Duration timeout = absl::Seconds(60)) = 0;
  // Replaces a member, or a read replica, by a newcomer in one step: the size of
  // the group and its quorums stay. Not needed for a node that returns under its
  // old name and address without its data: it becomes a member again by itself
  // once it has caught up (NodeStatus::kind).
  [[nodiscard]] virtual absl::Status ReplaceMember(const std::string& name,
                                                   const std::string& newcomer,
                                                   Duration timeout = absl::Seconds(60)) = 0;
  // Records a new address for a member or read replica, which keeps its identity
  // and its data. It may be down, as long as a majority is up. Then open it at
  // the new address, with Options::moved_from; until then it counts as down.
  //   kAlreadyExists    it has this address already, or another node has
  //   kInvalidArgument  `address` is not one, or `name` is the master: hand the
  //                     role over first
  [[nodiscard]] virtual absl::Status MoveMember(const std::string& name, const std::string& address,
                                                Duration timeout = absl::Seconds(60)) = 0;

  // Ends the Options::rollback_window of all nodes: the group moves to the newest protocol now, and
  // refuses nodes of the previous version from then on. OK also if it has that protocol already.
  // Errors as above, and
  //   kUnavailable  until the time-out a node ran an older version or was not connected. The
  //                 message names it; nothing was changed
  [[nodiscard]] virtual absl::Status FinishUpgrade(Duration timeout = absl::Seconds(10)) = 0;

  // --- Handover and recovery.

  // Makes the member `target` the master; if it is empty, the other member with
  // the lowest priority and the newest data. Call it on any member or read
  // replica. The master lets its successor catch up, and then holds new writes
  // for some milliseconds, until the successor takes them. No acknowledged write
  // is lost, whatever its Ack. No writer sees an error, unless its write may not
  // be forwarded, or waits for a third node or a disk that is down or a second
  // behind. OK means that the new master takes writes, also if `target` was the
  // master already. A successor that is catching up is waited for.
  //   kNotFound            no member has this name
  //   kFailedPrecondition  the target, or every other member, cannot be master: it
  //                        is a read replica, has priority 0, or is unhealthy. Or
  //                        this is a private store
  //   kUnavailable         the target is down, or too many members are; or until
  //                        the time-out there was no master, or the target was in
  //                        a sync. After these three nothing was changed
  //   kAborted             one of these came about after the master was asked
  //   kDeadlineExceeded    the master was asked, but the handover did not end in
  //                        time; the master's log says why
  //   kCancelled           the node is being destroyed. After these three the
  //                        master may change all the same; role() will show it
  [[nodiscard]] virtual absl::Status Failover(const std::string& target = {},
                                              Duration timeout = absl::Seconds(10)) = 0;

  // Forced recovery, for a group whose majority is gone for good: the members
  // that this one reaches become the whole group, and the one with the newest
  // data its master. Acknowledged writes that only the others had are lost, so
  // look at a dry run first. Call it on any surviving member. OK means that
  // there is a master, and that every survivor has the new list of members.
  // A lost member that returns is refused until it has an empty data_dir. But
  // lost members that still run, and reach no survivor, go on as a second group.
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

  // Compares the copies of all members and read replicas now, at one index of the log, while reads
  // and writes go on. Call it on the master. Each node takes up to half a core meanwhile
  // (NodeStatus::tasks). OK means that there is a report, also if copies differ: see
  // DifferingCopies, and CopyReport::compared. A node against which a majority agrees then
  // repairs itself (Options::auto_repair).
  //   kFailedPrecondition  this node is not the master; MasterOf(status) names it
  //   kAborted             the master changed or lacked memory meanwhile; try again
  //   kDeadlineExceeded    options.timeout has passed
  //   kCancelled           options.cancel was requested, or the node is being
  //                        destroyed. After both the check may go on
  [[nodiscard]] virtual absl::StatusOr<CheckReport> Check(const TaskOptions& options = {}) = 0;

  // Copies everything that is persisted to the new directory `dir`, on this
  // node's machine, while reads and writes go on. OK means that the backup is complete
  // and synced. Only its owner can read it. See vigil/backup.h.
  //   kFailedPrecondition  `dir` is not empty or a symbolic link, `dir`.tmp
  //                        exists (perhaps left by a killed backup), the parent
  //                        does not exist, or this node has no data_dir
  //   kAborted             the role, the epoch or the members changed
  //                        meanwhile; nothing is left behind; try again
  //   kDataLoss            a file of the data_dir is damaged; nothing is left
  //                        behind. Back up another node
  //   kResourceExhausted   the node's own disk is full (NodeStatus::health)
  //   kInternal            the disk failed; nothing is left behind
  //   kUnavailable         another backup of this node is running, or was given
  //                        up but still waits for the disk; try again later
  //   kDeadlineExceeded    options.timeout has passed
  //   kCancelled           options.cancel was requested, or the node is being
  //                        destroyed. After both, what was copied is removed,
  //                        at once or as soon as the disk answers
  [[nodiscard]] virtual absl::Status Backup(const std::string& dir,
                                            const TaskOptions& options = {}) = 0;

  // NodeAdmin::SetOptions and GetOptions with options as text, the way that
  // ParseOptions takes them and FormatOptions gives them. ConfigGet has the group's
  // databases, max_key_bytes and max_value_bytes, and the default of eviction that applies in this
  // group. GetOptions has the values that the node asks for.
  [[nodiscard]] virtual absl::Status ConfigSet(const OptionTexts& options) = 0;
  virtual absl::StatusOr<OptionTexts> ConfigGet() const = 0;

 protected:
  Admin() = default;
  virtual ~Admin() = default;
};

// The Admin of a node in this process, which can do more.
class NodeAdmin : public Admin {
 public:
  // Writes a snapshot of all keys to disk and syncs, as Redis' SAVE does,
  // on any node. No Ack needs it, and the node does it regularly by itself; it
  // makes the next Open quicker. Reads and writes go on meanwhile.
  //   kFailedPrecondition  this node has no data_dir
  //   kUnavailable         another call of it is running, or a full sync or rewind
  //   kResourceExhausted   the snapshot does not fit on the volume
  //   kInternal            the disk failed
  //   kDeadlineExceeded    options.timeout has passed
  //   kCancelled           options.cancel was requested, or the node is being
  //                        destroyed. After both the work may go on
  [[nodiscard]] virtual absl::Status Checkpoint(const TaskOptions& options = {}) = 0;

  // Returns when all writes that this node has are on its disk, on any node. It costs one fsync,
  // however many keys there are. Errors as for Checkpoint.
  [[nodiscard]] virtual absl::Status SyncLog(const TaskOptions& options = {}) = 0;

  // Makes this node master and the only member, as Redis' REPLICAOF NO ONE does. The other
  // nodes follow when they learn of it, drop the writes that it lacks, and get their votes back.
  // But a master that the witnesses still reach prevails. OK means that this node takes writes.
  //   kFailedPrecondition  it lacks SentinelOptions::takeover_after, or its group is strict
  //   kDeadlineExceeded    it has no usable data, or was not master in time
  //   kCancelled           the node is being destroyed; the outcome is unknown
  [[nodiscard]] virtual absl::Status TakeOver(Duration timeout = absl::Seconds(10)) = 0;

  // Changes options of this node: all that `changes` names, or none. Other nodes
  // keep theirs, and the next Open takes the options that it is given. (But the
  // group remembers its master's max_memory and eviction: see Options.)
  // Writes that begin afterwards obey the new values, and the other
  // nodes learn of a new priority or new labels within a second. To and from read
  // replicas it takes longer (docs/operations.md, "Read replicas").
  //
  // On a master, a new max_memory or eviction is a record in the log, and the call waits until a
  // quorum holds it.
  //   kInvalidArgument   an option would be out of range; nothing was changed
  //   kDeadlineExceeded  the options are changed, but no quorum has recorded the limit
  //                      within ten seconds, so a failover may forget it; call again
  [[nodiscard]] virtual absl::Status SetOptions(const OptionChanges& changes) = 0;
  // The options of Open, as SetOptions has changed them. (UpdateSecurity and
  // changes of members do not show here.)
  virtual Options GetOptions() const = 0;

  // Replaces Options::security. New connections use the new certificates and
  // secrets. A peer that was authenticated under the old ones must be authenticated again
  // before its next call. A stream that is already open stays open until it
  // ends, even if the new credentials refuse the peer.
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
