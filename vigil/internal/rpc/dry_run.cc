#include "vigil/internal/rpc/dry_run.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/record/patch.h"
#include "engine/transaction/transaction.h"
#include "engine/types/signature.h"
#include "vigil/internal/rpc/reply_budget.h"
#include "vigil/internal/write/proposal.h"
#include "vigil/internal/write/transaction_impl.h"
#include "vigil/internal/write/versions.h"

namespace vigil::admin {
namespace {

// One step, while its keys are locked.
struct LockedStep {
  absl::Status Run();
  absl::Status Replay(std::string_view commands) const;
  absl::Status RestoreEarlierSteps();
  std::vector<std::string> CopyStrings() const;
  absl::Status Read(const std::vector<std::string>& before);

  const DryRunRequest& request;
  engine::Transaction& transaction;
  const ReplicationPort& port;
  SuspendedDrafts& drafts;
  DryRunReply reply = {};
  SuspendedDrafts::Draft draft = nullptr;
};

absl::Status LockedStep::Replay(std::string_view commands) const {
  if (!request.now) return absl::OkStatus();  // This is the first step.
  internal::Request replay = ReplayRequest(commands, *request.now);
  if (absl::Status s = engine::CheckArguments(replay.command()); !s.ok()) return s;
  Outcome outcome;
  return transaction.Execute(replay.command(), outcome);
}

absl::Status LockedStep::RestoreEarlierSteps() {
  if (request.resumes == 0) return Replay(request.proposal);
  // The checks are about the stored keys, so they come before any change.
  const std::string_view commands = request.proposal;
  const size_t checks = BytesOfChecks(commands);
  if (absl::Status s = Replay(commands.substr(0, checks)); !s.ok()) return s;
  draft = drafts.Take(request.resumes, port.epoch_id());
  if (draft == nullptr || !draft->Resume(transaction.draft(), transaction.locks()))
    return absl::AbortedError("the master no longer has the earlier steps of the transaction");
  return Replay(commands.substr(checks));
}

// Returns the present value of each key of `request.reads`, or "" if the key has no string.
std::vector<std::string> LockedStep::CopyStrings() const {
  std::vector<std::string> values;
  size_t bytes = 0;
  for (const auto& [key, database] : request.reads) {
    std::string& value = values.emplace_back();
    if (bytes > kValuesBytesMax || !CheckDatabase(database, transaction.limits().databases).ok())
      continue;
    const engine::KeyState state = transaction.Read(transaction.Locate({key, {database}}));
    if (state.type == ValueType::kString) value = state.value;
    bytes += value.size();
  }
  return values;
}

// `before` is empty, or the result of CopyStrings() from before the step.
absl::Status LockedStep::Read(const std::vector<std::string>& before) {
  size_t bytes = reply.outcome.size();
  for (size_t i = 0; i < request.reads.size(); ++i) {
    const auto& [key, database] = request.reads[i];
    FoundKey& found = reply.found.emplace_back();
    if (bytes > kValuesBytesMax || !CheckDatabase(database, transaction.limits().databases).ok())
      continue;
    const auto info = transaction.Inspect(key, database);
    const auto entry = transaction.Get(key, database);
    if (!info || !entry) continue;
    found.info = *info;
    found.info->version.epoch_id = port.epoch_id();
    if (before.empty() || before[i].empty()) {
      found.data = entry->value;
    } else {
      found.patch = engine::Patch::Between(before[i], entry->value);
    }
    bytes += entry->value.size();
  }
  if (bytes <= kValuesBytesMax) return absl::OkStatus();
  return engine::TooLargeError(
      absl::StrCat("a client's transaction may read ", kValuesBytesMax,
                   " bytes at once; nothing was applied. Call a procedure instead"));
}

absl::Status LockedStep::Run() {
  if (absl::Status s = RestoreEarlierSteps(); !s.ok()) return s;
  const auto before = request.accepts_patches ? CopyStrings() : std::vector<std::string>();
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
  if (absl::Status s = Read(before); !s.ok()) return s;

  // Return the transaction's time even if nothing was written yet. The client sends that time back
  // with each later step, so that all steps see the same time.
  reply.now = absl::FromUnixMillis(transaction.now().ms);
  reply.proposal = transaction.EncodeProposal();
  if (!request.suspends || !transaction.status().ok()) return absl::OkStatus();
  if (draft == nullptr) draft = std::make_unique<engine::SuspendedDraft>();
  if (!draft->Suspend(transaction.draft())) draft = nullptr;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DryRunReply> DryRun(const DryRunRequest& request, engine::Engine& engine,
                                   const ReplicationPort& port, SuspendedDrafts& drafts) {
  const int databases = engine.limits().databases;
  std::vector<KeyName> keys;
  for (const auto& [key, database] : request.keys) {
    keys.push_back({key, {database}});
    if (absl::Status s = engine::CheckDeclared(keys.back(), databases); !s.ok()) return s;
  }
  const uint64_t epoch_id = port.epoch_id();
  DryRunReply reply;
  SuspendedDrafts::Draft draft;
  const absl::StatusOr<uint64_t> ran =
      engine.Transact({.keys = keys,
                       .all_keys = request.all_keys,
                       .mode = engine::TransactionScope::Mode::kPropose},
                      [&](engine::Transaction* transaction) {
                        LockedStep step{request, *transaction, port, drafts};
                        absl::Status status = step.Run();
                        reply = std::move(step.reply);
                        draft = std::move(step.draft);
                        return status;
                      });
  if (absl::IsFailedPrecondition(ran.status())) return NotForClients();
  if (!ran.ok()) return ran.status();
  if (request.suspends && draft != nullptr) {
    reply.suspended =
        drafts.Put(std::move(draft), epoch_id, ReplyBudget::LimitFor(engine.max_memory()));
  }
  return reply;
}

}  // namespace vigil::admin
