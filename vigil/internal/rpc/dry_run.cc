#include "vigil/internal/rpc/dry_run.h"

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

absl::Status DryRunReads(const std::vector<NamedKey>& keys, int databases,
                         engine::Transaction& transaction, DryRunReply& reply) {
  size_t bytes = reply.outcome.size();
  for (const auto& [key, database] : keys) {
    FoundKey& found = reply.found.emplace_back();
    if (bytes > kValuesBytesMax || !CheckDatabase(database, databases).ok()) continue;
    const auto info = transaction.Inspect(key, database);
    const auto entry = transaction.Get(key, database);
    if (info && entry) found = {*info, std::string(entry->value)};
    bytes += found.data.size();
  }
  if (bytes <= kValuesBytesMax) return absl::OkStatus();
  return engine::TooLargeError(
      absl::StrCat("a client's transaction may read ", kValuesBytesMax,
                   " bytes at once; nothing was applied. Call a procedure instead"));
}

absl::Status DryRunIn(engine::Transaction& transaction, const DryRunRequest& request, int databases,
                      const ReplicationPort& port, DryRunReply& reply) {
  Outcome outcome;
  if (request.now) {
    internal::Request replay = ReplayRequest(request.proposal, *request.now);
    if (absl::Status s = engine::CheckArguments(replay.command()); !s.ok()) return s;
    const absl::Status repeated = transaction.Execute(replay.command(), outcome);
    if (!repeated.ok()) return repeated;
  }
  if (request.step != nullptr) {
    Command step = *request.step;
    step.versions = request.versions;
    const SharedCommand failing = WithLostVersionsFailing(step, port);
    reply.refusal = transaction.Execute(failing ? *failing : step, outcome);
    if (reply.refusal.ok()) reply.outcome = outcome.tuple.view();
    reply.popped = transaction.popped();
    reply.reason = static_cast<uint64_t>(engine::ReasonIn(reply.refusal));
  }
  const absl::Status read = DryRunReads(request.reads, databases, transaction, reply);
  if (!read.ok()) return read;
  for (FoundKey& found : reply.found) {
    if (found.info) found.info->version.epoch_id = port.epoch_id();
  }

  // Return the transaction's time even if nothing was written yet. The client sends that time back
  // with each later step, so that all steps see the same time.
  reply.now = absl::FromUnixMillis(transaction.now().ms);
  reply.proposal = transaction.EncodeProposal();
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DryRunReply> DryRun(const DryRunRequest& request, engine::Engine& engine,
                                   const ReplicationPort& port) {
  const int databases = engine.limits().databases;
  std::vector<KeyName> keys;
  for (const auto& [key, database] : request.keys) {
    keys.push_back({key, {database}});
    if (absl::Status s = engine::CheckDeclared(keys.back(), databases); !s.ok()) return s;
  }
  DryRunReply reply;
  const absl::StatusOr<uint64_t> ran =
      engine.Transact({.keys = keys,
                       .all_keys = request.all_keys,
                       .mode = engine::TransactionScope::Mode::kPropose},
                      [&](engine::Transaction* transaction) {
                        reply = {};
                        return DryRunIn(*transaction, request, databases, port, reply);
                      });
  if (absl::IsFailedPrecondition(ran.status())) return NotForClients();
  if (!ran.ok()) return ran.status();
  return reply;
}

}  // namespace vigil::admin
