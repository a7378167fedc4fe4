// Ack: what a write waits for before its call returns. A plain value.
#ifndef VIGIL_ACK_H_
#define VIGIL_ACK_H_

#include <bit>
#include <cstdint>

namespace vigil::internal {
struct AckAccess;
struct Command;
}  // namespace vigil::internal

#pragma GCC visibility push(default)
namespace vigil {

// A write that names no Ack waits for all that its store offers:
//
//   The store                                       The write waits for
//   a group in which every voter has a data_dir     kInSyncDurable
//   any other group                                 kInSync, and the disks of those members of
//                                                   the majority that have a data_dir
//   a private store with a data_dir                 kDisk
//   a private store without one                     kMemory
//   FailoverMode::kAvailable                        kMemory
//
// The master decides, and never asks for less because a member is down. With Fsync::kNever or
// OnStorageFailure::kContinueInMemory in its options, the write waits for no disk. So give that choice
// to all voters, also to those without a data_dir. NodeStatus::default_ack names the level. For the
// second row that is kInSync, but a write that names kInSync waits for no disk.
//
// A write can name a faster Ack, and accept the risk: `{.ack = Ack::kMemory}`.
//
// A node *holds* a write once it has handed it to the operating system: the write then survives if
// the process is killed. A node without a data_dir holds writes in memory only.
//
// One write can be subject to two Acks, for example that of a transaction and that of a write in
// it, or Options::default_ack and the kQuorum that a lock needs. The write then waits for both.
// kDisk and kQuorum together are kQuorumDurable. Replicas(n) together with another level is a
// *combined Ack*: its level() is the other level, and its replicas() is n.
class Ack {
 public:
  enum class Level : int16_t {
    // Applied on the master. A crash of the master may lose the write.
    kMemory = 0,
    // Synced to the master's disk. A crash of the master or a power cut does not lose the write; a
    // failover to a replica that had not received it does.
    kDisk = 1,
    // Held by this many replicas (Redis' WAIT). A failover may still promote a replica that lacks
    // the write.
    kReplicas = 2,
    // Held by a majority of the members in the present epoch. No failover loses the write, as long
    // as a majority keeps its data. A read on another node may still miss it.
    kQuorum = 3,
    // Synced to disk by a majority of the members. Survives all that kQuorum does, and a power cut
    // of all machines at once.
    kQuorumDurable = 4,
    // Stands for the default_ack of the Node or Client that is called. As a default_ack, it stands
    // for the table above.
    kDefault = 5,
    // kQuorum, and applied by every node that is in sync, like Kafka's acks=all. The next read on
    // each of those nodes sees the write. A node that delays a write for 250 ms is out of sync until
    // it has kept up for five seconds (ReplicaStatus::in_sync).
    kInSync = 6,
    // Both kQuorumDurable and kInSync.
    kInSyncDurable = 7,
  };
  // These constants allow writing Ack::kQuorum, while Level remains a scoped enum.
  static constexpr Level kMemory = Level::kMemory;
  static constexpr Level kDisk = Level::kDisk;
  static constexpr Level kReplicas = Level::kReplicas;
  static constexpr Level kQuorum = Level::kQuorum;
  static constexpr Level kQuorumDurable = Level::kQuorumDurable;
  static constexpr Level kDefault = Level::kDefault;
  static constexpr Level kInSync = Level::kInSync;
  static constexpr Level kInSyncDurable = Level::kInSyncDurable;

  // A level is an Ack. kReplicas by itself means one replica.
  constexpr Ack(Level level) : durability_(level), replicas_(level == kReplicas ? 1 : 0) {
    if (level == kDefault) *this = {kMemory, kUnnamed | kAllOffered};
    if (level == kInSync) *this = {kQuorum, kNodesInSync};
    if (level == kInSyncDurable) *this = {kQuorumDurable, kNodesInSync};
  }
  // Returns an Ack that waits until `count` replicas hold the write. Range: 1 to the number of
  // other members.
  static constexpr Ack Replicas(int count) {
    Ack ack(kReplicas);
    ack.replicas_ = count;
    return ack;
  }

  constexpr Level level() const {
    if ((waits_ & (kAllOffered | kOfferedDisks)) != 0) return kDefault;
    if ((waits_ & kNodesInSync) != 0 && durability_ == kQuorum) return kInSync;
    if ((waits_ & kNodesInSync) != 0 && durability_ == kQuorumDurable) return kInSyncDurable;
    return durability_;
  }
  // Returns the number of replicas that a kReplicas or combined Ack waits for, and 0 for other
  // Acks.
  constexpr int replicas() const { return replicas_; }
  friend constexpr bool operator==(const Ack& a, const Ack& b) {
    return std::bit_cast<uint64_t>(a) == std::bit_cast<uint64_t>(b);
  }
  friend constexpr bool IsQuorum(const Ack& ack);

 private:
  friend struct internal::AckAccess;
  friend struct internal::Command;

  // What a write waits for in addition to `durability_`. See engine/command/acks.h.
  static constexpr int kNodesInSync = 1, kAllOffered = 2, kOfferedDisks = 4, kUnnamed = 8,
                       kDisksIfAny = 16;

  constexpr Ack(Level durability, int waits)
      : durability_(durability), waits_(static_cast<uint16_t>(waits)), replicas_(0) {}

  // The members fill one word without padding.
  Level durability_;  // kMemory to kQuorumDurable.
  uint16_t waits_ = 0;
  int replicas_;
};

// Returns true if `ack` waits for a majority in every group. That is false for kDefault.
constexpr bool IsQuorum(const Ack& ack) {
  return ack.durability_ == Ack::kQuorum || ack.durability_ == Ack::kQuorumDurable;
}

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_ACK_H_
