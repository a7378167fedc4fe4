// PartitionedProposal: the proposal (write/proposal.h) that a client's transaction has collected so
// far, divided by keys.
//
// Each step of a transaction must bring the earlier commands on which its result depends. Those are
// the checks and the writes of the step's *partition*: its own keys, and all keys that a write has
// connected with them, as a rename does.
//
//   Set a, Set b, Set c, Rename b d       the partitions are {a}, {b, d} and {c}
//
// Once a partition has a few writes, its steps ask the master to keep their changes, as a *suspended
// draft* (rpc/dry_run.h). The next step names that draft, and brings only the writes that it lacks.
//
// Time: a step costs as much as the keys of its partition, and the writes that it brings.
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CLIENT_PARTITIONED_PROPOSAL_H_
#define VIGIL_INTERNAL_CLIENT_PARTITIONED_PROPOSAL_H_

#include <cstddef>
#include <cstdint>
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
  // Fewer writes are cheaper to replay than to keep on the master.
  static constexpr size_t kSuspendedWritesMin = 4;
  // The part of the proposal that one step needs.
  struct Slice {
    Keys keys;  // The keys that the step must declare.
    std::string commands = {};
    size_t writes = 0;      // The number of writes among `commands`.
    Keys used = {};         // The keys that the step itself uses.
    bool suspends = false;  // This field and the next are those of admin::DryRunRequest.
    uint64_t resumes = 0;
  };

  // Returns the slice for a step that reads or writes `keys`. If one of them has not been read yet,
  // the slice has the checks of all keys, so that the step sees the same snapshot as the earlier ones.
  Slice SliceFor(const Keys& keys) const;
  // Puts all keys into one partition. Call this before a step that uses keys without naming
  // them, as a sort by a pattern does. Later steps may have to replay that step.
  void JoinAll();
  // Adds the new checks and writes of `answer`, which is the master's proposal after a step with
  // `slice`. `suspended` is that of the master's reply. Returns false if the answer lacks a write of
  // the slice.
  [[nodiscard]] bool Merge(const Slice& slice, std::string_view answer, uint64_t suspended = 0);
  // Forgets the suspended drafts of `keys`, so that their next slice has all their writes.
  void ForgetDrafts(const Keys& keys);

  std::string Encode() const;  // Returns all checks, and then all writes in their order.
  size_t bytes() const { return bytes_; }

 private:
  struct Partition {
    std::vector<admin::NamedKey> keys;
    std::vector<size_t> writes = {};  // Indexes of writes_, in any order.
    uint64_t draft = 0;               // The id of the suspended draft, or 0.
    size_t writes_in_draft = 0;       // The draft has this many of the first elements of `writes`.
  };
  using SharedPartition = std::shared_ptr<Partition>;

  // Returns the partitions of those `keys` that have been written, each once.
  std::set<SharedPartition> PartitionsOf(const Keys& keys) const;
  // Returns the union of `partitions`, which keeps the draft of the largest one.
  SharedPartition Join(const std::set<SharedPartition>& partitions);
  void AddWrite(const Command& write, std::string_view encoded);

  std::map<admin::NamedKey, std::string> checks_;
  std::vector<std::string> writes_;
  std::map<admin::NamedKey, SharedPartition> partitions_;  // Has the written keys.
  SharedPartition all_;                                    // Replaces partitions_ after JoinAll().
  size_t bytes_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_PARTITIONED_PROPOSAL_H_
