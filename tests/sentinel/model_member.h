// ModelMember: a minimal model of a member, with only the rules that sentinels rely on. Its log is
// a list of the epochs of its records.
//
// Restart() keeps the durable fields; Wipe() loses everything.
#ifndef VIGIL_TESTS_SENTINEL_MODEL_MEMBER_H_
#define VIGIL_TESTS_SENTINEL_MODEL_MEMBER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "replication/protocol/member_messages.h"

namespace vigil::sentinel {

class ModelMember {
 public:
  ModelMember(std::string name, std::string address, NodeId id);

  void Restart(uint64_t nonce);
  // The machine loses power, and with it the last `records` records. The member knows that.
  void LoseTail(size_t records);
  void Wipe(NodeId new_id);
  void SetHealthy(bool healthy);
  void SetApplicationHealthy(bool healthy) { application_healthy_ = healthy; }
  void SetPriority(int priority) { priority_ = priority; }
  // A read replica notices that its stream has ended, until the next SyncFrom().
  void LoseStream() { stream_lost_ = true; }

  replication::MemberView view() const;
  replication::FenceReply Fence(const replication::FenceRequest& request);
  replication::PromoteReply Promote(const replication::PromoteRequest& request);
  replication::ReplicaOfReply ReplicaOf(const replication::ReplicaOfRequest& request);
  // Pauses at once, and is drained when the successor has synced.
  void Drain(const replication::DrainRequest& request);

  // Appends records. REQUIRES: is_master().
  void Write(int records);
  void SetReaders(std::vector<replication::Member> readers);
  // Copies the log of `master` to this replica, if the rules allow it, and tells the master of a
  // higher promise. Returns whether this replica now has the master's log.
  bool SyncFrom(ModelMember& master);

  bool is_master() const { return role_ == replication::Role::kMaster; }
  const Epoch& epoch() const { return epoch_; }
  const std::string& master() const { return master_; }
  const std::string& name() const { return name_; }
  const std::vector<Epoch>& log() const { return log_; }
  const replication::Configuration& configuration() const { return configuration_; }

 private:
  std::string Refusal(const replication::PromoteRequest& request) const;
  void StepDown();
  Position position() const;

  std::string name_;
  std::string address_;

  // Durable.
  NodeId id_;
  Lineage lineage_;
  Epoch promise_;
  History history_;
  std::vector<Epoch> log_;
  replication::Configuration configuration_;
  bool formed_ = false;

  // State of this start.
  uint64_t nonce_ = 1;
  replication::Role role_ = replication::Role::kReplica;
  Epoch epoch_;
  std::string master_;
  std::string master_address_;
  std::string possible_loss_;
  bool stream_lost_ = false;
  bool healthy_ = true;
  bool application_healthy_ = true;
  int priority_ = 100;
  bool interim_ = false;
  std::string preferred_;
  replication::DrainState drain_ = replication::DrainState::kNone;
  NodeId successor_;
  uint64_t commit_ = 0;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_TESTS_SENTINEL_MODEL_MEMBER_H_
