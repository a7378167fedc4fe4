// Configuration: who the members of a group are, and the quorums that follow.
//
//   commit quorum C = N/2 + 1      a write that C members hold survives
//   fence quorum  F = N - C + 1    C + F > N: any F members include a holder of
//                                  any write that C members hold
//
// A change of members takes two configurations. While the joint one is in
// force, each quorum is needed twice: among the old voters and among the new
// ones.
//
//   {a b c} ──▶ joint {a b c} and {a b c d} ──▶ {a b c d}
//                                         └ appended when the joint one is committed
//
// `members` in the options is only the first configuration. The first promotion
// records it in the log with the members' identities. From then on a node is
// recognized by its identity, not by its name alone.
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

// A larger group has slower quorums, and gains nothing against faults that
// really happen.
inline constexpr int kMembersMax = 7;
// Each read replica costs its master a stream.
inline constexpr int kReadersMax = 32;

struct Member {
  std::string name;
  std::string address;
  NodeId id;  // zero until recorded
  friend bool operator==(const Member&, const Member&) = default;
};

struct Configuration {
  uint64_t version = 0;         // 0: from the options, not yet recorded
  std::vector<Member> members;  // the voters; during a change: the new ones
  // During a change: the old voters, who still vote. Else empty.
  std::vector<Member> before = {};
  std::vector<Member> readers = {};  // read replicas: they never vote
  // The epoch of the last forced recovery; {}: there was none.
  Epoch recovery = {};
  // The newest protocol that the group may use: all nodes know it.
  uint32_t protocol = kProtocol;
  // nullopt: it is not recorded yet. The next promotion records it.
  std::optional<Policy> policy = {};
  bool taken_over = false;  // `recovery` was a takeover

  bool Is(Mode mode) const { return policy && policy->mode == mode; }
  bool joint() const { return !before.empty(); }
  int size() const { return static_cast<int>(members.size()); }
  int commit_quorum() const { return size() / 2 + 1; }
  int fence_quorum() const { return size() - commit_quorum() + 1; }

  // Finds a voter. If an old and a new voter have the same name, finds the new
  // one.
  const Member* Find(std::string_view name) const;
  const Member* Find(NodeId id) const;  // nullptr for zero
  bool IsReader(NodeId id) const;
  // Whether the node is a voter or a read replica.
  bool Names(NodeId id) const { return Find(id) != nullptr || IsReader(id); }
  // All voters, each once.
  std::vector<Member> voters() const;
  // All voters and the read replicas.
  std::vector<Member> everybody() const;

  using Test = absl::FunctionRef<bool(const Member&)>;
  // Whether the members that pass the test are a quorum; during a change, of
  // both lists. An empty configuration has no quorum.
  bool IsCommitQuorum(Test has) const;
  bool IsFenceQuorum(Test has) const;
  // Whether all voters pass the test.
  bool IsAll(Test has) const;
  // The greatest value that a commit quorum has reached; during a change, a
  // quorum of each list.
  uint64_t Agreed(absl::FunctionRef<uint64_t(const Member&)> value) const;

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

// What follows `from` when `node` takes over: it is the only voter.
Configuration TakenOver(Configuration from, const Member& node, const Epoch& recovery);

// Whether both have the same names at the same addresses, in any order and with
// any identities.
bool SameMembers(const Configuration& a, const Configuration& b);

// "a at 127.0.0.1:7001, b at 127.0.0.1:7002"
std::string ToString(const Configuration& configuration);

// The value of a kConfiguration record.
std::string EncodeConfiguration(const Configuration& configuration);
// kDataLoss: the bytes are not a configuration.
absl::StatusOr<Configuration> DecodeConfiguration(std::string_view bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CONFIGURATION_H_
