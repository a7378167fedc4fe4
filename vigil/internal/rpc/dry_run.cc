#include "vigil/internal/rpc/dry_run.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/transaction/transaction.h"
#include "engine/types/signature.h"
#include "vigil/internal/write/proposal.h"
#include "vigil/internal/write/transaction_impl.h"
#include "vigil/internal/write/versions.h"

namespace vigil::admin {
namespace {

absl::Status CannotResume() {
  return absl::AbortedError("the master no longer has the earlier steps of the transaction");
}

// One step, while its keys are locked.
struct LockedStep {
  absl::Status Run();
  absl::Status RestoreEarlierSteps() const;
  std::optional<engine::KeyRef> Locate(const NamedKey& name) const;
  absl::Status Read();
  void Suspend();

  const DryRunRequest& request;
  const ReplicationPort& port;
  engine::Transaction& transaction;
  // The transaction that this step resumes, and afterwards the one to keep. Either may be null.
  SuspendedTransactions::Owned& suspended;
  DryRunReply& reply;
};

absl::Status LockedStep::RestoreEarlierSteps() const {
  if (!request.now) return absl::OkStatus();  // This is the first step.
  internal::Request replay = ReplayRequest(request.proposal, *request.now);
  if (absl::Status s = engine::CheckArguments(replay.command()); !s.ok()) return s;
  if (suspended != nullptr) {
    if (suspended->epoch_id != port.epoch_id() ||
        !suspended->reads.IsValid(transaction.locks(), transaction.LocalNow()))
      return CannotResume();
    suspended->changes.Resume(transaction.draft());
  }
  Outcome outcome;
  return transaction.Execute(replay.command(), outcome);  // Even an empty batch sets the time.
}

// Returns nullopt if there is no such database.
std::optional<engine::KeyRef> LockedStep::Locate(const NamedKey& name) const {
  if (!CheckDatabase(name.database, transaction.limits().databases).ok()) return std::nullopt;
  return transaction.Locate({name.key, {name.database}});
}

absl::Status LockedStep::Read() {
  size_t bytes = reply.outcome.size();
  for (const NamedKey& name : request.reads) {
    FoundKey& found = reply.found.emplace_back();
    const std::optional<engine::KeyRef> key = Locate(name);
    if (bytes > kValuesBytesMax || !key) continue;
    found.info = transaction.Inspect(name.key, name.database);
    if (!found.info) continue;
    found.info->version.epoch_id = port.epoch_id();
    if (found.info->type == ValueType::kString) {
      bytes += transaction.draft().SizeOf(*key);
      if (request.accepts_patches) found.patch = transaction.draft().PatchOf(*key).value_or("");
    }
    if (!found.patch.empty()) continue;
    if (const auto entry = transaction.Get(name.key, name.database)) found.data = entry->value;
  }
  if (bytes <= kValuesBytesMax) return absl::OkStatus();
  return engine::TooLargeError(
      absl::StrCat("a client's transaction may read ", kValuesBytesMax,
                   " bytes at once; nothing was applied. Call a procedure instead"));
}

void LockedStep::Suspend() {
  if (suspended == nullptr) suspended = std::make_unique<SuspendedTransaction>(port.epoch_id());
  suspended->reads.Add(transaction);
  // The engine limits the changes, but sees only the reads of this step.
  if (!suspended->changes.Suspend(transaction.draft()) ||
      suspended->reads.bytes() > transaction.HeldBytesMax())
    suspended = nullptr;
}

absl::Status LockedStep::Run() {
  if (absl::Status s = RestoreEarlierSteps(); !s.ok()) return s;
  for (const NamedKey& name : request.reads) {
    const std::optional<engine::KeyRef> key = Locate(name);
    if (key && request.accepts_patches) transaction.draft().StartPatch(*key);
  }
  if (request.step != nullptr) {
    Command step = *request.step;
    step.versions = request.versions;
    const SharedCommand failing = WithLostVersionsFailing(step, port);
    Outcome outcome;
    reply.refusal = transaction.Execute(failing ? *failing : step, outcome);
    if (reply.refusal.ok()) reply.outcome = outcome.tuple.view();
    reply.popped = transaction.popped();
    reply.reason = static_cast<uint64_t>(engine::ReasonIn(reply.refusal));
  }
  if (absl::Status s = Read(); !s.ok()) return s;

  // Return the transaction's time even if nothing was written yet. The client sends that time back
  // with each later step, so that all steps see the same time.
  reply.now = absl::FromUnixMillis(transaction.now().ms);
  reply.proposal = transaction.EncodeProposal();
  if (request.suspends && transaction.status().ok()) Suspend();
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DryRunReply> DryRun(const DryRunRequest& request, engine::Engine& engine,
                                   const ReplicationPort& port, SuspendedTransactions& suspended,
                                   size_t suspended_bytes_max) {
  const int databases = engine.limits().databases;
  std::vector<KeyName> keys;
  for (const auto& [key, database] : request.keys) {
    keys.push_back({key, {database}});
    if (absl::Status s = engine::CheckDeclared(keys.back(), databases); !s.ok()) return s;
  }
  engine::TransactionScope scope{
      .keys = keys, .all_keys = request.all_keys, .mode = engine::TransactionScope::Mode::kPropose};
  SuspendedTransactions::Owned earlier;
  if (request.resumes != 0) {
    earlier = suspended.Take(request.resumes);
    if (earlier == nullptr || !request.now) return CannotResume();
    scope.more_shards = earlier->reads.shards();
  }
  DryRunReply reply;
  const absl::StatusOr<uint64_t> ran = engine.Transact(scope, [&](engine::Transaction* locked) {
    return LockedStep{request, port, *locked, earlier, reply}.Run();
  });
  if (absl::IsFailedPrecondition(ran.status())) return NotForClients();
  if (!ran.ok()) return ran.status();
  if (request.suspends && earlier != nullptr) {
    reply.suspended = suspended.Put(std::move(earlier), suspended_bytes_max);
    reply.lacks_room = reply.suspended == 0;
  }
  return reply;
}

}  // namespace vigil::admin
