// PartitionedProposal: the proposal (write/proposal.h) that a client's transaction has collected so
// far, divided by keys.
//
// The master keeps no state between the steps of a transaction, so each step must bring the earlier
// commands on which its result depends. Those are the checks and the writes of the step's *partition*:
// its own keys, and all keys that a write has connected with them, as a rename does.
//
//   Set a, Set b, Set c, Rename b d       the partitions are {a}, {b, d} and {c}
//
// Time: a step costs as much as the earlier writes of its partition.
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CLIENT_PARTITIONED_PROPOSAL_H_
#define VIGIL_INTERNAL_CLIENT_PARTITIONED_PROPOSAL_H_

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/write/command.h"

namespace vigil {

class PartitionedProposal {
 public:
  using Keys = std::set<admin::NamedKey>;
  // The part of the proposal that one step needs.
  struct Slice {
    Keys keys;  // The keys that the step must declare.
    std::string commands = {};
    size_t writes = 0;  // The number of writes among `commands`.
  };

  // Returns the slice for a step that reads or writes `keys`. If one of them has not been read yet,
  // the slice has the checks of all keys, so that the step sees the same snapshot as the earlier ones.
  Slice SliceFor(const Keys& keys) const;
  // Makes each later slice the whole proposal. Call this before a step that uses keys without naming
  // them, as a sort by a pattern does. Later steps may have to replay that step.
  void JoinAll() { is_joined_ = true; }
  // Adds the new checks and writes of `answer`, which is the master's proposal after a step with
  // `slice`. Returns false if the answer lacks a write of the slice.
  [[nodiscard]] bool Merge(const Slice& slice, std::string_view answer);

  std::string Encode() const;  // Returns all checks, and then all writes in their order.
  size_t bytes() const { return bytes_; }

 private:
  struct Partition {
    std::vector<admin::NamedKey> keys;
    std::vector<size_t> writes = {};  // Indexes of writes_, in any order.
  };

  void AddWrite(const Command& write, std::string_view encoded);

  std::map<admin::NamedKey, std::string> checks_;
  std::vector<std::string> writes_;
  std::map<admin::NamedKey, std::shared_ptr<Partition>> partitions_;  // Has the written keys.
  size_t bytes_ = 0;
  bool is_joined_ = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_PARTITIONED_PROPOSAL_H_
