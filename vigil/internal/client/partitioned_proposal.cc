#include "vigil/internal/client/partitioned_proposal.h"

#include <algorithm>
#include <span>

#include "engine/command/requests.h"

namespace vigil {

PartitionedProposal::Slice PartitionedProposal::SliceFor(const Keys& keys) const {
  Slice slice{.keys = keys, .used = keys};
  const std::set<SharedPartition> partitions = PartitionsOf(keys);
  const auto resumed = std::ranges::max_element(partitions, {}, &Partition::writes_in_draft);
  const size_t skipped = partitions.empty() ? 0 : (*resumed)->writes_in_draft;
  if (skipped > 0) slice.resumes = (*resumed)->draft;
  std::vector<size_t> writes;
  for (const SharedPartition& partition : partitions) {
    slice.keys.insert(partition->keys.begin(), partition->keys.end());
    const auto lacking = std::span(partition->writes).subspan(partition == *resumed ? skipped : 0);
    writes.insert(writes.end(), lacking.begin(), lacking.end());
  }
  if (all_ != nullptr ||
      !std::ranges::all_of(keys, [this](const auto& key) { return checks_.contains(key); })) {
    for (const auto& [key, check] : checks_) slice.keys.insert(key);
  }
  for (const admin::NamedKey& key : slice.keys) {
    if (const auto check = checks_.find(key); check != checks_.end())
      slice.commands += check->second;
  }
  std::ranges::sort(writes);
  for (const size_t write : writes) slice.commands += writes_[write];
  slice.writes = writes.size();
  slice.suspends = skipped + writes.size() >= kSuspendedWritesMin;
  return slice;
}

void PartitionedProposal::JoinAll() {
  if (all_ != nullptr) return;
  std::set<SharedPartition> partitions = {std::make_shared<Partition>()};
  for (const auto& [key, partition] : partitions_) partitions.insert(partition);
  all_ = Join(partitions);
}

bool PartitionedProposal::Merge(const Slice& slice, std::string_view answer, uint64_t suspended) {
  if (slice.suspends)
    ForgetDrafts(slice.used);  // The master has used up the draft that it resumed.
  size_t writes = 0;
  for (internal::TupleReader in(answer); !in.done();) {
    const std::string_view rest = in.rest();
    const auto command = in.Read<Command>();
    const std::string_view encoded = rest.substr(0, rest.size() - in.rest().size());
    if (command.rule == internal::kCheckRule) {
      const admin::NamedKey key{std::string(command.key.name), command.key.database};
      if (checks_.try_emplace(key, encoded).second) bytes_ += encoded.size();
    } else if (++writes > slice.writes) {
      AddWrite(command, encoded);
    }
  }
  if (slice.suspends && suspended != 0) {
    // The draft has the writes of all partitions of the step, even if the step has only read them.
    Partition& joined = *Join(PartitionsOf(slice.used));
    joined.draft = suspended;
    joined.writes_in_draft = joined.writes.size();
  }
  return writes >= slice.writes;
}

void PartitionedProposal::ForgetDrafts(const Keys& keys) {
  for (const SharedPartition& partition : PartitionsOf(keys)) {
    partition->draft = 0;
    partition->writes_in_draft = 0;
  }
}

std::set<PartitionedProposal::SharedPartition> PartitionedProposal::PartitionsOf(
    const Keys& keys) const {
  if (all_ != nullptr) return {all_};
  std::set<SharedPartition> partitions;
  for (const admin::NamedKey& key : keys) {
    if (const auto found = partitions_.find(key); found != partitions_.end())
      partitions.insert(found->second);
  }
  return partitions;
}

PartitionedProposal::SharedPartition PartitionedProposal::Join(
    const std::set<SharedPartition>& partitions) {
  // Moving the smaller partitions bounds how often a key or a write moves.
  SharedPartition joined = *std::ranges::max_element(
      partitions, {}, [](const auto& each) { return each->keys.size() + each->writes.size(); });
  for (const SharedPartition& other : partitions) {
    if (other == joined) continue;
    for (const admin::NamedKey& moved : other->keys) partitions_[moved] = joined;
    joined->keys.insert(joined->keys.end(), other->keys.begin(), other->keys.end());
    joined->writes.insert(joined->writes.end(), other->writes.begin(), other->writes.end());
  }
  return joined;
}

void PartitionedProposal::AddWrite(const Command& write, std::string_view encoded) {
  Keys keys;
  ForEachKey(write, [&](const KeyName& name) {
    const admin::NamedKey key{std::string(name.name), name.database};
    SharedPartition& slot = partitions_[key];
    if (slot == nullptr) slot = std::make_shared<Partition>(Partition{.keys = {key}});
    keys.insert(key);
  });
  if (!keys.empty()) Join(PartitionsOf(keys))->writes.push_back(writes_.size());
  writes_.emplace_back(encoded);
  bytes_ += encoded.size();
}

std::string PartitionedProposal::Encode() const {
  std::string commands;
  commands.reserve(bytes_);
  for (const auto& [key, check] : checks_) commands += check;
  for (const std::string& write : writes_) commands += write;
  return commands;
}

}  // namespace vigil
