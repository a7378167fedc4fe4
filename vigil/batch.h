// Batch: several operations that happen together or not at all.
//
//   auto moved = node->Write(Batch()
//                                .Check("account:1", seen_version)
//                                .Increment("account:1", -100)
//                                .Increment("account:2", 100));
//
// A batch also takes the writes of collections whose results the caller does not need in between:
//
//   for (const std::string& timeline : timelines) batch.SortedSet(timeline).Add(post, time);
//
// The operations are applied in order, and each sees the effects of the earlier ones. If an
// operation fails or its condition does not hold, no operation is applied. (Other keys are evicted
// only if that makes enough room for the batch. They stay evicted if a concurrent writer then uses
// up the room or breaks a condition.)
//
// The effects of a batch are one log record, so memory, the disk and every replica have either all
// of them or none. A reader that has seen one effect sees all of them from then on. GetMany and
// KeyCount see a batch atomically. Scan and ForEach read one key after the other, so a batch may be
// applied between two keys.
//
// A batch blocks the readers of its keys, so the work it may do is limited. An operation that
// renames or returns a value copies the whole value. A batch that would copy more than 256 MiB is
// refused (kInvalidArgument).
//
// Thread-safety: thread-compatible. A batch copies its arguments.
#ifndef VIGIL_BATCH_H_
#define VIGIL_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/items.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

// The conditions and expiry of a Set in a batch. SetOptions describes the fields.
struct BatchSetOptions {
  Duration ttl = absl::InfiniteDuration();
  absl::Time expires_at = absl::InfiniteFuture();
  bool keep_ttl = false;
  When when = When::kAlways;
  std::optional<Version> if_version = {};
  int database = 0;
};

// The options of an Increment in a batch. IncrementOptions describes the fields.
struct BatchIncrementOptions {
  Duration ttl = absl::InfiniteDuration();
  int64_t max = INT64_MAX;
  int database = 0;
};

// The options of a Delete or an Expire in a batch. SetOptions describes the fields.
struct BatchCondition {
  std::optional<Version> if_version = {};
  int database = 0;
};

// The options of a Rename in a batch. RenameOptions describes the fields.
struct BatchRenameOptions {
  bool only_if_absent = false;
  int database = 0;
};

// These are defined in types/batch_handles.h.
class BatchHash;
class BatchList;
class BatchSet;
class BatchSortedSet;
class BatchStream;

// Each method adds an operation that behaves like the Node method of the same name. Node::Write
// validates the operations and returns their errors.
class Batch {
 public:
  Batch& Set(OneString key, OneString value, const BatchSetOptions& options = {});
  Batch& Delete(OneString key, const BatchCondition& condition = {});
  Batch& Increment(OneString key, int64_t delta = 1, const BatchIncrementOptions& options = {});
  Batch& IncrementFloat(OneString key, double delta, const KeyOptions& options = {});
  Batch& Append(OneString key, OneString value, const KeyOptions& options = {});
  Batch& SetRange(OneString key, uint64_t offset, OneString value, const KeyOptions& options = {});
  // The batch fails if `key` does not exist.
  Batch& Rename(OneString key, OneString new_key, const BatchRenameOptions& options = {});
  Batch& Expire(OneString key, Duration ttl, const BatchCondition& condition = {});
  Batch& ExpireAt(OneString key, absl::Time at, const BatchCondition& condition = {});
  Batch& Persist(OneString key, const KeyOptions& options = {});
  Batch& Publish(OneString channel, OneString message);

  // These return handles, whose methods add writes of a collection. To use a handle, include
  // vigil/vigil.h or vigil/types/batch_handles.h.
  BatchHash Hash(const KeyName& key);
  BatchList List(const KeyName& key);
  BatchSet UnorderedSet(const KeyName& key);
  BatchSortedSet SortedSet(const KeyName& key);
  BatchStream Stream(const KeyName& key);

  // These change nothing, but the batch fails unless the key has this version (0: does not exist),
  // exists, or does not exist. A key that the batch itself has changed before has the version
  // UINT64_MAX, as in a transaction.
  Batch& Check(OneString key, Version version, const KeyOptions& options = {});
  Batch& CheckExists(OneString key, const KeyOptions& options = {});
  Batch& CheckAbsent(OneString key, const KeyOptions& options = {});

  size_t size() const { return size_; }

 private:
  friend struct internal::Access;

  size_t size_ = 0;
  // If LockGuard::Fenced made this batch conditional on holding a lock, the Ack of that lock. The
  // write waits for this Ack as well as for its own.
  Ack fence_ack_ = Ack::kMemory;
  std::string commands_;
  std::vector<Version> versions_;  // For each epoch, the highest version that a condition names.
  // The functions that decode the results of the writes of collections, by the operation's number.
  std::vector<std::pair<size_t, void (*)(std::string_view, OperationResult&)>> decoders_;
  absl::Status refusal_;  // If not OK, every Write returns this error, and sends nothing.
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_BATCH_H_
