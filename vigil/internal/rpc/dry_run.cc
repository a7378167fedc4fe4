#include "vigil/internal/rpc/dry_run.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/transaction/transaction.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil::admin {
namespace {

absl::Status DryRunStep(const Command& step, int databases,
                        engine::Transaction& transaction, DryRunReply& reply) {
  const PreparedCommand prepared(step, databases,
                                 [&] { return transaction.now(); });
  if (!prepared.status().ok()) return prepared.status();
  absl::StatusOr<Outcome> outcome = prepared.ApplyTo(transaction);
  if (!outcome.ok()) return outcome.status();
  if (step.has_one_operation()) outcome->results = {outcome->first};
  reply.outcome = EncodeOutcome(*outcome);
  return absl::OkStatus();
}

absl::Status DryRunReads(const std::vector<NamedKey>& keys, int databases,
                         engine::Transaction& transaction, DryRunReply& reply) {
  size_t bytes = reply.outcome.size();
  for (const auto& [key, database] : keys) {
    FoundKey& found = reply.found.emplace_back();
    if (bytes > kValuesBytesMax || !CheckDatabase(database, databases).ok())
      continue;
    const auto info = transaction.Inspect(key, database);
    const auto entry = transaction.Get(key, database);
    if (info && entry) found = {*info, std::string(entry->value)};
    bytes += found.data.size();
  }
  if (bytes <= kValuesBytesMax) return absl::OkStatus();
  return engine::TooLargeError(absl::StrCat(
      "a client's transaction may read ", kValuesBytesMax,
      " bytes at once; nothing was applied. Call a procedure instead"));
}

absl::Status DryRunIn(engine::Transaction& transaction,
                      const DryRunRequest& request, int databases,
                      DryRunReply& reply) {
  if (request.proposal != nullptr) {
    const PreparedCommand before(*request.proposal, databases,
                                 [&] { return transaction.now(); });
    if (absl::Status s = before.Resume(transaction); !s.ok()) return s;
  }
  if (request.step != nullptr) {
    reply.refusal = DryRunStep(*request.step, databases, transaction, reply);
    reply.reason = static_cast<uint64_t>(engine::ReasonIn(reply.refusal));
  }
  const absl::Status read =
      DryRunReads(request.reads, databases, transaction, reply);
  if (!read.ok()) return read;

  // The time of the first step stands, even while nothing is written.
  reply.now = absl::FromUnixMillis(transaction.now().ms);
  OperationList proposal;
  proposal.Add({.kind = Operation::Kind::kReplay, .expires_at = reply.now});
  transaction.ForEachProposed(/*with_effects=*/true, [&](const auto& each) {
    if (each.kind != engine::Mutation::Kind::kReplay)
      proposal.Add(ProposedOperation(each));
  });
  reply.proposal =
      OwningCommand({.kind = Command::Kind::kBatch}, std::move(proposal));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DryRunReply> DryRun(const DryRunRequest& request,
                                   engine::Engine& engine, int databases) {
  std::vector<KeyName> keys;
  for (const auto& [key, database] : request.keys) {
    if (absl::Status s = CheckDatabase(database, databases); !s.ok()) return s;
    keys.push_back({key, database});
  }
  DryRunReply reply;
  const absl::StatusOr<uint64_t> ran = engine.Transact(
      {.keys = keys,
       .all_keys = request.all_keys,
       .mode = engine::TransactionScope::Mode::kPropose},
      [&](engine::Transaction* transaction) {
        reply = {};
        return DryRunIn(*transaction, request, databases, reply);
      },
      MonoTime{});
  if (absl::IsFailedPrecondition(ran.status())) return NotForClients();
  if (!ran.ok()) return ran.status();
  return reply;
}

}  // namespace vigil::admin
