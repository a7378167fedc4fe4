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
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "vigil/internal/requests.h"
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
    return Add(internal::SetRequest(key, value,
                                    {.ttl = options.ttl,
                                     .expires_at = options.expires_at,
                                     .keep_ttl = options.keep_ttl,
                                     .when = options.when,
                                     .if_version = options.if_version,
                                     .database = database_}));
  }
  Batch& Delete(std::string_view key, const BatchCondition& condition = {}) {
    return Add(internal::DeleteRequest(
        key, {.if_version = condition.if_version, .database = database_}));
  }
  Batch& Increment(std::string_view key, int64_t delta = 1,
                   const BatchIncrementOptions& options = {}) {
    return Add(internal::IncrementRequest(
        key, delta,
        {.ttl = options.ttl, .max = options.max, .database = database_}));
  }
  Batch& IncrementFloat(std::string_view key, double delta) {
    return Add(internal::IncrementFloatRequest(key, delta, Here()));
  }
  Batch& Append(std::string_view key, std::string_view value) {
    return Add(internal::AppendRequest(key, value, Here()));
  }
  Batch& SetRange(std::string_view key, uint64_t offset,
                  std::string_view value) {
    return Add(internal::SetRangeRequest(key, offset, value, Here()));
  }
  // The batch fails if `key` does not exist.
  Batch& Rename(std::string_view key, std::string_view new_key,
                bool only_if_absent = false) {
    return Add(internal::RenameRequest(
        key, new_key,
        {.only_if_absent = only_if_absent, .database = database_}));
  }
  Batch& Expire(std::string_view key, absl::Time at,
                const BatchCondition& condition = {}) {
    return Add(internal::ExpireRequest(
        key, absl::InfiniteDuration(), at,
        {.if_version = condition.if_version, .database = database_}));
  }
  Batch& Persist(std::string_view key) {
    return Add(internal::PersistRequest(key, Here()));
  }

  Batch& Publish(std::string_view channel, std::string_view message) {
    return Add(internal::PublishRequest(channel, message, Here()));
  }

  // These change nothing, but the batch fails unless the key has this version
  // (0: does not exist), exists, or does not exist. A key that the batch itself
  // has changed before has the version UINT64_MAX, as in a transaction.
  Batch& Check(std::string_view key, uint64_t version) {
    return Add(
        internal::CheckRequest({key, database_}, When::kAlways, version));
  }
  Batch& CheckExists(std::string_view key) {
    return Add(internal::CheckRequest({key, database_}, When::kIfPresent, {}));
  }
  Batch& CheckAbsent(std::string_view key) {
    return Add(internal::CheckRequest({key, database_}, When::kIfAbsent, {}));
  }

  size_t size() const { return size_; }

 private:
  friend class Async;
  friend class LockGuard;
  friend class WriteCommands;

  WriteOptions Here() const { return {.database = database_}; }
  Batch& Add(internal::Request&& request) {
    internal::TupleWriter(commands_).Add(request.command());
    ++size_;
    return *this;
  }
  internal::Request RequestWith(WriteOptions options) const {
    if (IsQuorum(fence_ack_) && options.ack.level != Ack::kReplicas) {
      const bool durable =
          options.ack == Ack::kDisk || options.ack == Ack::kQuorumDurable;
      options.ack = durable ? Ack::kQuorumDurable : fence_ack_;
    }
    return internal::Request(
        internal::CommandOf(internal::kBatchRule, options, {}, commands_));
  }

  int database_ = 0;
  size_t size_ = 0;
  Ack fence_ack_ = Ack::kMemory;  // see LockGuard::Fenced
  std::string commands_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_BATCH_H_
