// The handles with which a Batch writes collections.
//
//   vigil::Batch batch;
//   batch.Hash("order:7").Set("state", "paid").List("paid").PushBack("order:7");
//   auto written = node->Write(batch);
//
// Each method adds the operation of the same name that a store's handle has, and returns the batch.
// The `ack` and `timeout` of an operation's options are ignored, because those of Write apply. A batch
// reads nothing on the caller's node, so it cannot conflict as an Update can. Pops, and conditions on
// a field or a member, need an Update.
//
// OperationResult::applied is false if a Remove or Trim found nothing to remove. The value that the
// store's handle returns is in:
//
//   count    a number of elements, or 1 for true. For ScoreResult `added`, for StreamAdded `trimmed`
//   integer  the sum of Hash().Increment
//   real     the sum of Hash().IncrementFloat, or a new score
//   id       the id of a stream's new entry
//
// Thread-safety: as for the batch. Lifetime: the batch must outlive the handle.
#ifndef VIGIL_TYPES_BATCH_HANDLES_H_
#define VIGIL_TYPES_BATCH_HANDLES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "vigil/batch.h"
#include "vigil/types/hash.h"
#include "vigil/types/list.h"
#include "vigil/types/sorted_set.h"
#include "vigil/types/stream.h"

#pragma GCC visibility push(default)
namespace vigil {

// The expiry of a hash's fields. SetFieldOptions describes the members.
struct BatchFieldOptions {
  Duration ttl = absl::InfiniteDuration();
  bool keep_ttl = false;
};

class BatchHandle {
 public:
  BatchHandle(Batch& batch, const KeyName& key)
      : batch_(batch), name_(key.name), database_(key.database) {}

  // Returns the handle's key. The result is valid until this object is moved or destroyed.
  KeyName key() const { return {name_, {database_}}; }

 protected:
  Batch& batch_;

 private:
  std::string name_;
  int database_;
};

class BatchHash : public BatchHandle {
 public:
  using BatchHandle::BatchHandle;

  Batch& Set(OneString field, OneString value, const BatchFieldOptions& options = {}) const;
  Batch& SetMany(Items<std::pair<std::string_view, std::string_view>> fields,
                 const BatchFieldOptions& options = {}) const;
  Batch& Remove(OneString field) const;
  Batch& RemoveMany(Items<std::string_view> fields) const;
  Batch& Increment(OneString field, int64_t delta = 1) const;
  Batch& IncrementFloat(OneString field, double delta) const;
};

class BatchList : public BatchHandle {
 public:
  using BatchHandle::BatchHandle;

  Batch& PushFront(OneString value) const;
  Batch& PushBack(OneString value) const;
  Batch& PushMany(ListEnd end, Items<std::string_view> values) const;
  Batch& Remove(OneString value, const ListRemoveOptions& options = {}) const;
  Batch& Trim(int64_t first, int64_t last) const;
};

class BatchSet : public BatchHandle {
 public:
  using BatchHandle::BatchHandle;

  Batch& Add(OneString member) const;
  Batch& AddMany(Items<std::string_view> members) const;
  Batch& Remove(OneString member) const;
  Batch& RemoveMany(Items<std::string_view> members) const;
};

class BatchSortedSet : public BatchHandle {
 public:
  using BatchHandle::BatchHandle;

  Batch& Add(OneString member, double score) const;
  Batch& AddMany(Items<std::pair<std::string_view, double>> members) const;
  Batch& Increment(OneString member, double delta = 1) const;
  Batch& Remove(OneString member) const;
  Batch& RemoveMany(Items<std::string_view> members) const;
  Batch& RemoveRange(const SortedRange& range) const;
};

class BatchStream : public BatchHandle {
 public:
  using BatchHandle::BatchHandle;

  Batch& Add(Items<std::pair<std::string_view, std::string_view>> fields,
             const StreamAddOptions& options = {}) const;
  Batch& Trim(const StreamTrim& trim) const;
  Batch& Remove(Items<StreamId> ids) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_BATCH_HANDLES_H_
