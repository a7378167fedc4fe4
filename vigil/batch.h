// Batch: several operations that happen together or not at all.
//
//   auto moved = node->Write(Batch()
//                                .Check("account:1", seen_version)
//                                .Increment("account:1", -100)
//                                .Increment("account:2", 100));
//
// The operations are applied in order, and each sees the effects of those
// before it. If one fails, or its condition does not hold, none is applied.
// (Other keys are evicted only for a batch that can then be applied. They stay
// evicted if another writer comes first, and takes the room or breaks a condition.)
// Their effects are one record of the log: memory, disk and every replica have
// all of them or none. A reader that has seen one of them sees all from then on,
// and GetMany and KeyCount see all of them or none. Scan and ForEach read one key
// after the other, so a batch may come between two keys.
//
// Thread-safety: thread-compatible. A batch copies its arguments.
#ifndef VIGIL_BATCH_H_
#define VIGIL_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/operation.h"

namespace vigil {

// Conditions and expiry of one Set in a batch: as in SetOptions.
struct BatchSetOptions {
  absl::Duration ttl = absl::InfiniteDuration();
  absl::Time expires_at = absl::InfiniteFuture();
  bool keep_ttl = false;
  When when = When::kAlways;
  std::optional<uint64_t> if_version;
};

// Each method adds an operation that does what the method of the same name of
// Node does. Node::Write checks them, and returns their errors.
class Batch {
 public:
  // Chooses the database of the operations that follow; 0 at first.
  Batch& In(int database);

  Batch& Set(std::string_view key, std::string_view value,
             const BatchSetOptions& options = {});
  Batch& Delete(std::string_view key);
  Batch& Increment(std::string_view key, int64_t delta = 1);
  Batch& IncrementFloat(std::string_view key, double delta);
  Batch& Append(std::string_view key, std::string_view value);
  Batch& SetRange(std::string_view key, uint64_t offset,
                  std::string_view value);
  // The batch fails if `key` does not exist.
  Batch& Rename(std::string_view key, std::string_view new_key,
                bool only_if_absent = false);
  Batch& Expire(std::string_view key, absl::Time at);
  Batch& Persist(std::string_view key);

  // These change nothing, but the batch fails unless the key has this version
  // (0: does not exist), exists, or does not exist. A key that the batch itself
  // has changed before has no version yet.
  Batch& Check(std::string_view key, uint64_t version);
  Batch& CheckExists(std::string_view key);
  Batch& CheckAbsent(std::string_view key);

  size_t size() const { return operations_.size(); }

 private:
  friend class Writer;
  friend struct Command;
  enum class Kind {
    kSet,
    kDelete,
    kExpire,
    kIncrement,
    kIncrementFloat,
    kAppend,
    kSetRange,
    kRename,
    kCheck,
  };
  struct Operation {
    Kind kind;
    int database;
    std::string key;
    std::string value;
    BatchSetOptions options;
    int64_t delta = 0;
    double delta_float = 0;
    uint64_t offset = 0;
  };
  Operation& Add(Kind kind, std::string_view key);

  int database_ = 0;
  std::vector<Operation> operations_;
};

// The result of one operation of a batch.
struct OperationResult {
  bool applied = false;  // false: nothing to delete, expire or persist
  int64_t integer = 0;   // Increment: the value after it
  double real = 0;       // IncrementFloat: the value after it
  uint64_t size = 0;     // Append, SetRange: the size of the value after it
};

struct BatchResult {
  std::vector<OperationResult> results;  // in the order of the batch
  Receipt receipt;                       // if nothing changed: the log's end
};

}  // namespace vigil

#endif  // VIGIL_BATCH_H_
