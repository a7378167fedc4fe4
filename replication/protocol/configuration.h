// Configuration: who the members of a group are, and the quorums that follow.
//
//   commit quorum C = N/2 + 1      a write that C members hold survives
//   fence quorum  F = N - C + 1    C + F > N: any F members include a holder of
//                                  any write that C members hold
//
// A change of members takes two configurations. While the joint one is in force, each quorum is
// needed twice: among the old voters and among the new ones.
//
//   {a b c} ──▶ joint {a b c} and {a b c d} ──▶ {a b c d}
//                                         └ appended when the joint one is committed
//
// `members` in the options is only the first configuration. The first promotion records it in the
// log with the members' identities. From then on a node is recognized by its identity, not by its
// name alone.
#ifndef VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_H_
#define VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "replication/protocol/policy.h"
#include "replication/protocol/position.h"
#include "replication/protocol/version.h"

namespace vigil::replication {

// The maximum number of voters. A larger group would have slower quorums, and no better protection
// against realistic faults.
inline constexpr int kMembersMax = 7;
// The maximum number of read replicas, each of which costs its master a stream.
inline constexpr int kReadersMax = 32;

struct Member {
  std::string name;
  std::string address;
  NodeId id;  // Zero until the configuration is recorded in the log.
  friend bool operator==(const Member&, const Member&) = default;
};

struct Configuration {
  uint64_t version = 0;         // 0 if taken from the options and not yet recorded in the log.
  std::vector<Member> members;  // The voters. During a change, the new voters.
  // During a change, the old voters, who still vote. Otherwise empty.
  std::vector<Member> before = {};
  std::vector<Member> readers = {};  // read replicas: they never vote
  // The last epoch in which the voters were replaced without a majority (a recovery), or {}.
  Epoch recovery = {};
  // The newest protocol that the group may use. All nodes support it.
  uint32_t protocol = kProtocol;
  // Unset if no policy has been recorded yet. The next promotion then records one.
  std::optional<Policy> policy = {};
  // True if in that recovery a single member continued alone (a takeover).
  bool taken_over = false;

  bool Is(Mode mode) const { return policy && policy->mode == mode; }
  bool joint() const { return !before.empty(); }
  int size() const { return static_cast<int>(members.size()); }
  int commit_quorum() const { return size() / 2 + 1; }
  int fence_quorum() const { return size() - commit_quorum() + 1; }

  // Finds a voter. If an old and a new voter have the same name, finds the new one.
  const Member* Find(std::string_view name) const;
  const Member* Find(NodeId id) const;  // Returns nullptr if `id` is zero.
  bool IsReader(NodeId id) const;
  // Whether the node is a voter or a read replica.
  bool Names(NodeId id) const { return Find(id) != nullptr || IsReader(id); }
  // Returns the old and the new voters, without duplicates.
  std::vector<Member> voters() const;
  // All voters and the read replicas.
  std::vector<Member> everybody() const;

  using Test = absl::FunctionRef<bool(const Member&)>;
  // True if the members for which `has` is true form a quorum. During a change they must form a
  // quorum of both the old and the new voters. An empty configuration has no quorum.
  bool IsCommitQuorum(Test has) const;
  bool IsFenceQuorum(Test has) const;
  // True if `has` is true for all voters.
  bool IsAll(Test has) const;
  // Returns the greatest value that a commit quorum has reached. During a change, quorums of both
  // the old and the new voters must have reached it.
  uint64_t Agreed(absl::FunctionRef<uint64_t(const Member&)> value) const;

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

// Returns the configuration that follows `from` after a takeover by `node`, which becomes the only
// voter.
Configuration TakenOver(Configuration from, const Member& node, const Epoch& recovery);

// True if `a` and `b` have the same member names at the same addresses. Order and identities are
// ignored.
bool SameMembers(const Configuration& a, const Configuration& b);

// Lists the members, for example "a at 127.0.0.1:7001, b at 127.0.0.1:7002".
std::string ToString(const Configuration& configuration);

// Encodes `configuration` as the value of a kConfiguration record.
std::string EncodeConfiguration(const Configuration& configuration);
// Returns kDataLoss if `bytes` is not a valid configuration.
absl::StatusOr<Configuration> DecodeConfiguration(std::string_view bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_H_
