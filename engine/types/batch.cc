// The rules (command implementations) that have no key of their own: batches, published messages,
// and operations on whole databases.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/record/cache_marks.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// Limits the bytes of values that a batch may copy in memory, beyond an allowance for the bytes
// that it logs. A small command may copy a whole value in order to change it, and the batch blocks
// the readers of its shards meanwhile. Copying this much takes about a tenth of a second.
constexpr size_t kCopiedBytesMax = 256 << 20;

absl::Status CheckCopied(size_t bytes, size_t logged) {
  const size_t allowed = kCopiedBytesMax + 4 * logged;
  if (bytes <= allowed) return absl::OkStatus();
  return TooLargeError(absl::StrCat("the batch has copied ", bytes,
                                    " bytes of values so far; allowed: ", allowed,
                                    ". Nothing was applied; split the batch"));
}

// Applies all commands of a batch, or none. A replica that has run a transaction sends its commands
// to the master as a batch, with the time of that run. Such a batch returns no results, because the
// replica already has them.
// Arguments: optional time. Result: the result of each command, as a string.
void RunBatch(Invocation& op) {
  if (const int database = op.command().key.database; database != 0) {
    return op.Fail(absl::InvalidArgumentError(absl::StrCat(
        "database is ", database, "; allowed for a batch: 0 (each operation names its own)")));
  }
  const bool replays = op.in.More();
  if (replays) op.workspace().Replay({std::max<int64_t>(op.in.Integer(), 1)});
  op.draft().SetSavepoint();
  const size_t copied = op.draft().copied_bytes();
  TupleReader commands(op.value());
  for (size_t nth = 0; !commands.done(); ++nth) {
    internal::Outcome outcome;
    absl::Status ran = op.RunNested(commands.Read<internal::Command>(), outcome);
    ran.Update(op.workspace().CheckRecordSize());
    ran.Update(CheckCopied(op.draft().copied_bytes() - copied, op.draft().logged_bytes()));
    if (!ran.ok()) {
      const auto why = absl::StrCat("operation ", nth, ": ", ran.message());
      return op.Fail(WithReason(ReasonIn(ran), absl::Status(ran.code(), why)));
    }
    if (!replays) op.out.Add(outcome.tuple.view());
  }
}

// The command's key is the channel, and its value is the message. Result: true.
void Publish(Invocation& op) {
  op.draft().Publish(op.command().key.name, op.value());
  op.out.Add(true);
}

bool MayEmpty(Invocation& op, int64_t database) {
  op.Fail(CheckDatabase(database, op.limits().databases));
  if (database == kProtectedDatabase) {
    op.Fail(absl::InvalidArgumentError("the protected database cannot be flushed or swapped"));
  }
  return op.ok() && op.workspace().RequireAllKeys();
}

// Frees the entries of all caches, and leaves the marks of a Clear. Without the marks, a value that
// was loaded earlier could still be served by its process, and be stored later.
// REQUIRES: all shards are locked.
void FlushCaches(Invocation& op) {
  op.workspace().Flush(kCacheDatabase);
  for (uint64_t bucket = 0; bucket < kClearBuckets; ++bucket)
    op.draft().PutOwn(BucketKey({CacheScope::kCache, bucket}), BucketWithOwnFloor());
}

// Arguments: whether to flush all databases instead of only the command's. Result: none.
void FlushDatabases(Invocation& op) {
  const bool all = op.in.Bool();
  const int first = all ? 0 : op.command().key.database;
  const int end = all ? op.limits().databases : first + 1;
  for (int i = first; i < end && MayEmpty(op, i); ++i) op.workspace().Flush(i);
  if (all && op.ok()) FlushCaches(op);
}

// Arguments: the numbers of the two databases. Result: none.
void SwapDatabases(Invocation& op) {
  const int a = op.in.Read<int>(), b = op.in.Read<int>();
  if (MayEmpty(op, a) && MayEmpty(op, b)) op.workspace().SwapDatabases(a, b);
}

constexpr int kKeylessWrite = Rule::kWrites | Rule::kKeyless;
constexpr Rule kBatchRules[] = {
    {"batch", "(i)", kKeylessWrite | Rule::kBatch, RunBatch, OperationKind::kBatch},
    {"publish", "", kKeylessWrite, Publish, OperationKind::kBatch},
    {"database.flush", "b", kKeylessWrite | Rule::kDatabases, FlushDatabases,
     OperationKind::kFlush},
    {"database.swap", "ii", kKeylessWrite | Rule::kDatabases, SwapDatabases, OperationKind::kSwap},
};

}  // namespace

absl::Span<const Rule> BatchRules() { return kBatchRules; }

}  // namespace vigil::engine
