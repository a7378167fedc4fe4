#include "vigil/internal/client/partitioned_proposal.h"

#include <algorithm>
#include <utility>

#include "engine/command/requests.h"

namespace vigil {

PartitionedProposal::Slice PartitionedProposal::SliceFor(const Keys& keys) const {
  // Such a transaction has all_keys, and so need not declare the keys of its earlier commands.
  if (is_joined_) return {keys, Encode(), writes_.size()};
  Slice slice{keys};
  std::set<const Partition*> partitions;
  std::vector<size_t> writes;
  for (const admin::NamedKey& key : keys) {
    const auto found = partitions_.find(key);
    if (found == partitions_.end() || !partitions.insert(found->second.get()).second) continue;
    const Partition& partition = *found->second;
    slice.keys.insert(partition.keys.begin(), partition.keys.end());
    writes.insert(writes.end(), partition.writes.begin(), partition.writes.end());
  }
  if (!std::ranges::all_of(keys, [this](const auto& key) { return checks_.contains(key); })) {
    for (const auto& [key, check] : checks_) slice.keys.insert(key);
  }
  for (const admin::NamedKey& key : slice.keys) {
    if (const auto check = checks_.find(key); check != checks_.end())
      slice.commands += check->second;
  }
  std::ranges::sort(writes);
  for (const size_t write : writes) slice.commands += writes_[write];
  slice.writes = writes.size();
  return slice;
}

bool PartitionedProposal::Merge(const Slice& slice, std::string_view answer) {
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
  return writes >= slice.writes;
}

void PartitionedProposal::AddWrite(const Command& write, std::string_view encoded) {
  std::shared_ptr<Partition> joined;
  ForEachKey(write, [&](const KeyName& name) {
    const admin::NamedKey key{std::string(name.name), name.database};
    std::shared_ptr<Partition>& slot = partitions_[key];
    if (slot == nullptr) slot = std::make_shared<Partition>(Partition{.keys = {key}});
    std::shared_ptr<Partition> other = slot;
    if (joined == nullptr) joined = other;
    if (joined == other) return;
    // Moving the smaller partition bounds how often a key moves.
    if (joined->keys.size() < other->keys.size()) std::swap(joined, other);
    for (const admin::NamedKey& moved : other->keys) partitions_[moved] = joined;
    joined->keys.insert(joined->keys.end(), other->keys.begin(), other->keys.end());
    joined->writes.insert(joined->writes.end(), other->writes.begin(), other->writes.end());
  });
  if (joined != nullptr) joined->writes.push_back(writes_.size());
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
