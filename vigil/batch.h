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
// Readers of its keys wait for a batch, so its work is limited. An operation that
// renames or returns a value copies all of it; a batch that would copy more than
// 256 MiB is refused (kInvalidArgument).
//
// Thread-safety: thread-compatible. A batch copies its arguments.
#ifndef VIGIL_BATCH_H_
#define VIGIL_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/time/time.h"
#include "vigil/internal/command.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

// Conditions and expiry of one Set in a batch: as in SetOptions.
struct BatchSetOptions {
  Duration ttl = absl::InfiniteDuration();
  absl::Time expires_at = absl::InfiniteFuture();
  bool keep_ttl = false;
  When when = When::kAlways;
  std::optional<uint64_t> if_version = {};
};

// As in IncrementOptions.
struct BatchIncrementOptions {
  Duration ttl = absl::InfiniteDuration();
  int64_t max = INT64_MAX;
};

// Of a Delete or an Expire in a batch: as in SetOptions.
struct BatchCondition {
  std::optional<uint64_t> if_version = {};
};

// Each method adds an operation that does what the method of the same name of
// Node does. Node::Write checks them, and returns their errors.
class Batch {
 public:
  // Chooses the database of the operations that follow; 0 at first.
  Batch& In(int database) {
    database_ = database;
    return *this;
  }

  Batch& Set(std::string_view key, std::string_view value,
             const BatchSetOptions& options = {}) {
    return Add(Operation::Set(key, value,
                              {.ttl = options.ttl,
                               .expires_at = options.expires_at,
                               .keep_ttl = options.keep_ttl,
                               .when = options.when,
                               .if_version = options.if_version}));
  }
  Batch& Delete(std::string_view key, const BatchCondition& condition = {}) {
    return Add(Operation::Delete(key, condition.if_version));
  }
  Batch& Increment(std::string_view key, int64_t delta = 1,
                   const BatchIncrementOptions& options = {}) {
    return Add(Operation::Increment(key, delta,
                                    {.ttl = options.ttl, .max = options.max}));
  }
  Batch& IncrementFloat(std::string_view key, double delta) {
    return Add(Operation::IncrementFloat(key, delta));
  }
  Batch& Append(std::string_view key, std::string_view value) {
    return Add(Operation::Append(key, value));
  }
  Batch& SetRange(std::string_view key, uint64_t offset,
                  std::string_view value) {
    return Add(Operation::SetRange(key, offset, value));
  }
  // The batch fails if `key` does not exist.
  Batch& Rename(std::string_view key, std::string_view new_key,
                bool only_if_absent = false) {
    return Add(Operation::Rename(key, new_key, only_if_absent));
  }
  Batch& Expire(std::string_view key, absl::Time at,
                const BatchCondition& condition = {}) {
    return Add(
        Operation::ExpireAt(key, at, ExpireIf::kAlways, condition.if_version));
  }
  Batch& Persist(std::string_view key) { return Add(Operation::Persist(key)); }

  Batch& Publish(std::string_view channel, std::string_view message) {
    return Add(Operation::Publish(channel, message));
  }

  // These change nothing, but the batch fails unless the key has this version
  // (0: does not exist), exists, or does not exist. A key that the batch itself
  // has changed before has no version yet.
  Batch& Check(std::string_view key, uint64_t version) {
    return Add({.kind = Kind::kCheck, .key = key, .if_version = version});
  }
  Batch& CheckExists(std::string_view key) {
    return Add({.kind = Kind::kCheck, .key = key, .when = When::kIfPresent});
  }
  Batch& CheckAbsent(std::string_view key) {
    return Add({.kind = Kind::kCheck, .key = key, .when = When::kIfAbsent});
  }

  size_t size() const { return operations_.size(); }

 private:
  friend class Async;
  friend class WriteCommands;
  using Operation = internal::Operation;
  using Kind = Operation::Kind;

  Batch& Add(Operation operation) {
    operation.database = database_;
    operations_.Add(operation);
    return *this;
  }

  int database_ = 0;
  internal::OperationList operations_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_BATCH_H_
