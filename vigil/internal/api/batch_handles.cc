#include "vigil/types/batch_handles.h"

#include <concepts>
#include <optional>
#include <type_traits>

#include "engine/command/duration_check.h"
#include "vigil/internal/access.h"
#include "vigil/types/set.h"

namespace vigil {
namespace {

// Decodes the tuple of a call whose handle returns a T. A bool has the same bytes as a count.
template <typename T>
void DecodeOperation(std::string_view tuple, OperationResult& result) {
  internal::TupleReader in(tuple);
  result.applied = true;
  if constexpr (std::is_same_v<T, int64_t>) {
    in.Read(result.integer);
  } else if constexpr (std::is_same_v<T, double>) {
    in.Read(result.real);
  } else if constexpr (std::is_same_v<T, ScoreResult>) {
    in.Read(result.count);
    in.Unsigned();  // ScoreResult::updated.
    result.real = in.Read<std::optional<double>>().value_or(0);
  } else if constexpr (std::is_same_v<T, StreamAdded>) {
    result.id = {in.Unsigned(), in.Unsigned()};
    in.Read(result.count);
  } else {
    static_assert(std::is_same_v<T, uint64_t> || std::is_same_v<T, bool>);
    in.Read(result.count);
  }
}

void DecodeRemoval(std::string_view tuple, OperationResult& result) {
  internal::TupleReader(tuple).Read(result.count);
  result.applied = result.count != 0;
}

// A target that adds its command to a batch, and does not execute it. So the handles of a store
// remain the only code that encodes the writes of collections.
class Recorder final : public WriteCommands {
 public:
  explicit Recorder(Batch& batch) : batch_(batch) {}

  // Takes the empty result of the recorded call, whose type says how to decode the real result.
  template <typename T>
  Batch& End(const absl::StatusOr<WriteResult<T>>&) {
    return DecodeWith(DecodeOperation<T>);
  }
  template <std::integral T>
  Batch& EndRemoval(const absl::StatusOr<WriteResult<T>>&) {
    return DecodeWith(DecodeRemoval);
  }

 private:
  Batch& DecodeWith(void (*decode)(std::string_view, OperationResult&)) {
    internal::Access::Decoders(batch_).emplace_back(batch_.size() - 1, decode);
    return batch_;
  }
  absl::Status ExecuteCommand(const internal::Command& command, internal::Outcome&) override {
    if (internal::HasNotADuration(command))
      internal::Access::Refusal(batch_).Update(internal::NotADurationError(command));
    internal::Access::Add(batch_, command);
    return absl::CancelledError();
  }

  Batch& batch_;
};

}  // namespace

BatchHash Batch::Hash(const KeyName& key) { return {*this, key}; }

Batch& BatchHash::Set(OneString field, OneString value, const BatchFieldOptions& options) const {
  Recorder to(batch_);
  return to.End(
      to.Hash(key()).Set(field, value, {.ttl = options.ttl, .keep_ttl = options.keep_ttl}));
}

Batch& BatchHash::SetMany(Items<std::pair<std::string_view, std::string_view>> fields,
                          const BatchFieldOptions& options) const {
  Recorder to(batch_);
  return to.End(to.Hash(key()).SetMany(fields, {.ttl = options.ttl, .keep_ttl = options.keep_ttl}));
}

Batch& BatchHash::Remove(OneString field) const {
  Recorder to(batch_);
  return to.EndRemoval(to.Hash(key()).Remove(field));
}

Batch& BatchHash::RemoveMany(Items<std::string_view> fields) const {
  Recorder to(batch_);
  return to.EndRemoval(to.Hash(key()).RemoveMany(fields));
}

Batch& BatchHash::Increment(OneString field, int64_t delta) const {
  Recorder to(batch_);
  return to.End(to.Hash(key()).Increment(field, delta));
}

Batch& BatchHash::IncrementFloat(OneString field, double delta) const {
  Recorder to(batch_);
  return to.End(to.Hash(key()).IncrementFloat(field, delta));
}

BatchList Batch::List(const KeyName& key) { return {*this, key}; }

Batch& BatchList::PushFront(OneString value) const {
  Recorder to(batch_);
  return to.End(to.List(key()).PushFront(value));
}

Batch& BatchList::PushBack(OneString value) const {
  Recorder to(batch_);
  return to.End(to.List(key()).PushBack(value));
}

Batch& BatchList::PushMany(ListEnd end, Items<std::string_view> values) const {
  Recorder to(batch_);
  return to.End(to.List(key()).PushMany(end, values));
}

Batch& BatchList::Remove(OneString value, const ListRemoveOptions& options) const {
  Recorder to(batch_);
  return to.EndRemoval(to.List(key()).Remove(value, options));
}

Batch& BatchList::Trim(int64_t first, int64_t last) const {
  Recorder to(batch_);
  return to.EndRemoval(to.List(key()).Trim(first, last));
}

BatchSet Batch::UnorderedSet(const KeyName& key) { return {*this, key}; }

Batch& BatchSet::Add(OneString member) const {
  Recorder to(batch_);
  return to.End(to.UnorderedSet(key()).Add(member));
}

Batch& BatchSet::AddMany(Items<std::string_view> members) const {
  Recorder to(batch_);
  return to.End(to.UnorderedSet(key()).AddMany(members));
}

Batch& BatchSet::Remove(OneString member) const {
  Recorder to(batch_);
  return to.EndRemoval(to.UnorderedSet(key()).Remove(member));
}

Batch& BatchSet::RemoveMany(Items<std::string_view> members) const {
  Recorder to(batch_);
  return to.EndRemoval(to.UnorderedSet(key()).RemoveMany(members));
}

BatchSortedSet Batch::SortedSet(const KeyName& key) { return {*this, key}; }

Batch& BatchSortedSet::Add(OneString member, double score) const {
  Recorder to(batch_);
  return to.End(to.SortedSet(key()).Add(member, score));
}

Batch& BatchSortedSet::AddMany(Items<std::pair<std::string_view, double>> members) const {
  Recorder to(batch_);
  return to.End(to.SortedSet(key()).AddMany(members));
}

Batch& BatchSortedSet::Increment(OneString member, double delta) const {
  Recorder to(batch_);
  return to.End(to.SortedSet(key()).Increment(member, delta));
}

Batch& BatchSortedSet::Remove(OneString member) const {
  Recorder to(batch_);
  return to.EndRemoval(to.SortedSet(key()).Remove(member));
}

Batch& BatchSortedSet::RemoveMany(Items<std::string_view> members) const {
  Recorder to(batch_);
  return to.EndRemoval(to.SortedSet(key()).RemoveMany(members));
}

Batch& BatchSortedSet::RemoveRange(const SortedRange& range) const {
  Recorder to(batch_);
  return to.EndRemoval(to.SortedSet(key()).RemoveRange(range));
}

BatchStream Batch::Stream(const KeyName& key) { return {*this, key}; }

Batch& BatchStream::Add(Items<std::pair<std::string_view, std::string_view>> fields,
                        const StreamAddOptions& options) const {
  Recorder to(batch_);
  return to.End(to.Stream(key()).Add(fields, options));
}

Batch& BatchStream::Trim(const StreamTrim& trim) const {
  Recorder to(batch_);
  return to.EndRemoval(to.Stream(key()).Trim(trim));
}

Batch& BatchStream::Remove(Items<StreamId> ids) const {
  Recorder to(batch_);
  return to.EndRemoval(to.Stream(key()).Remove(ids));
}

}  // namespace vigil
