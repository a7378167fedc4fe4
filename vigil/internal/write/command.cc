#include "vigil/internal/write/command.h"

#include <numeric>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/transaction/transaction.h"
#include "engine/types/rule.h"
#include "vigil/internal/write/expiry.h"
#include "vigil/operation.h"

namespace vigil {
namespace {

using engine::Mutation;

// These enumerations are converted by their numbers.
static_assert(static_cast<int>(Operation::kLastKind) ==
              static_cast<int>(Mutation::kLastKind));
static_assert(static_cast<int>(When::kIfPresent) ==
              static_cast<int>(Mutation::Existence::kPresent));
static_assert(static_cast<int>(ExpireIf::kLess) ==
              static_cast<int>(Mutation::ExpireIf::kLess));

// What a command and an operation count as, besides keys and values. They bound
// the size of a forwarded batch, so they do not follow the size of a struct.
constexpr size_t kCommandBytes = 104;
constexpr size_t kOperationBytes = 144;

absl::Status UnknownCommand() {
  return absl::InvalidArgumentError(
      "this node does not know this kind of write");
}

absl::Status CheckUnprotected(int database, int databases) {
  if (database != kProtectedDatabase) return CheckDatabase(database, databases);
  return absl::InvalidArgumentError(
      "the protected database cannot be flushed or swapped");
}

void TakeResult(engine::MutationResult& result, Outcome& outcome) {
  outcome.first = ToOperationResult(result);
  if (!result.tuple.empty()) outcome.tuple = std::move(result.tuple);
  outcome.popped = result.popped;
  if (result.previous) outcome.previous = ToValue(*std::move(result.previous));
}

// Fills in `to`, which saves every Set a copy of it.
absl::Status ToMutation(const Operation& from, int databases,
                        absl::FunctionRef<WallTime()> now, Mutation& to) {
  if (absl::Status s = CheckDatabase(from.database, databases); !s.ok())
    return s;
  const auto expires_at =
      ExpiryOf(from.ttl, from.expires_at, from.keep_ttl, now);
  if (!expires_at.ok()) return expires_at.status();
  to = {.kind = static_cast<Mutation::Kind>(from.kind),
        .database = static_cast<uint8_t>(from.database),
        .key = from.key,
        .value = from.value,
        .existence = static_cast<Mutation::Existence>(from.when),
        .version = from.if_version,
        .expires_at = *expires_at,
        .keep_expiry = from.keep_ttl,
        .expire_if = static_cast<Mutation::ExpireIf>(from.expire_if),
        .delta = from.delta,
        .max = from.max,
        .delta_float = from.delta_float,
        .offset = from.offset,
        .want_previous = from.return_previous};
  return absl::OkStatus();
}

// Without a rule or keys unless it is a valid kRule. The limits are the engine's to check.
engine::RuleCall RuleCallOf(const Operation& operation) {
  if (operation.kind != Operation::Kind::kRule) return {};
  return engine::RuleCall::Of(
             {.database = static_cast<uint8_t>(operation.database),
              .key = operation.key,
              .value = operation.value},
             {.key_bytes_max = SIZE_MAX, .databases = engine::kDatabasesMax})
      .value_or(engine::RuleCall{});
}

}  // namespace

absl::Status CheckDatabase(int database, int databases) {
  if (engine::IsDatabase(database, databases)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "database is ", database, "; allowed: 0 to ", databases - 1));
}

Operation ProposedOperation(const Mutation& mutation) {
  return {.kind = static_cast<Operation::Kind>(mutation.kind),
          .database = mutation.database,
          .key = mutation.key,
          .value = mutation.value,
          .expires_at = ToTime(mutation.expires_at),
          .keep_ttl = mutation.keep_expiry,
          .if_version = mutation.version,
          .delta = mutation.delta,
          .delta_float = mutation.delta_float,
          .offset = mutation.offset};
}

absl::Status PreparedCommand::Prepare(Now now) {
  switch (command_.kind) {
    case Command::Kind::kRead:
    case Command::Kind::kOperation:
      return PrepareOne(command_.operation, now);
    case Command::Kind::kExpireIn: {
      Operation expire = command_.operation;
      expire.expires_at = absl::FromUnixMillis(now().ms) + command_.ttl;
      return PrepareOne(expire, now);
    }
    case Command::Kind::kBatch:
      if (command_.database != 0) {
        return absl::InvalidArgumentError(
            absl::StrCat("database is ", command_.database,
                         "; allowed for a batch: 0 (use Batch::In() instead)"));
      }
      return PrepareBatch(now());
    case Command::Kind::kDeleteMany:
      return PrepareBatch(now());
    case Command::Kind::kFlushDatabase:
      return CheckUnprotected(command_.database, databases_);
    case Command::Kind::kFlushAll:
      return absl::OkStatus();
    case Command::Kind::kSwapDatabases:
      if (absl::Status s = CheckUnprotected(command_.database, databases_);
          !s.ok())
        return s;
      return CheckUnprotected(command_.other_database, databases_);
    case Command::Kind::kWait:
    case Command::Kind::kLease:
    case Command::Kind::kFill:
    case Command::Kind::kCall:
    case Command::Kind::kTouch:
    case Command::Kind::kRevokePrefix:
      break;
  }
  return UnknownCommand();
}

absl::Status PreparedCommand::PrepareOne(const Operation& operation, Now now) {
  // Only a malformed message has several operations here, or a lone check.
  if (command_.batch != nullptr || operation.kind == Operation::Kind::kCheck)
    return UnknownCommand();
  return ToMutation(operation, databases_, now, one_);
}

// One `now` for all, so that keys with the same ttl expire together.
absl::Status PreparedCommand::PrepareBatch(WallTime now) {
  batch_.resize(command_.batch->size());
  for (size_t i = 0; i < batch_.size(); ++i) {
    absl::Status s = ToMutation((*command_.batch)[i], databases_,
                                [now] { return now; }, batch_[i]);
    if (!s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> PreparedCommand::ApplyTo(engine::Engine& engine,
                                                  MonoTime deadline,
                                                  engine::DedupEntry* dedup,
                                                  Outcome& outcome) const {
  switch (command_.kind) {
    case Command::Kind::kOperation:
    case Command::Kind::kExpireIn: {
      auto result = engine.Mutate(one_, deadline, dedup);
      if (!result.ok()) return result.status();
      TakeResult(*result, outcome);
      return result->index;
    }
    case Command::Kind::kDeleteMany:
    case Command::Kind::kBatch: {
      const auto results =
          engine.MutateMany(batch_, deadline, dedup, command_.receipt.index);
      if (!results.ok()) return results.status();
      outcome = ToOutcome(*results);
      return results->empty() ? 0 : results->front().index;
    }
    case Command::Kind::kFlushDatabase:
    case Command::Kind::kFlushAll:
      return engine.Flush(FlushedDatabases(), deadline, dedup);
    case Command::Kind::kSwapDatabases:
      return engine.SwapDatabases(command_.database, command_.other_database,
                                  deadline, dedup);
    case Command::Kind::kRead:
    case Command::Kind::kWait:
    case Command::Kind::kLease:
    case Command::Kind::kFill:
    case Command::Kind::kCall:
    case Command::Kind::kTouch:
    case Command::Kind::kRevokePrefix:
      break;
  }
  return UnknownCommand();
}

absl::StatusOr<Outcome> PreparedCommand::ApplyTo(
    engine::Transaction& transaction) const {
  Outcome outcome;
  absl::Status applied;
  switch (command_.kind) {
    case Command::Kind::kRead:
    case Command::Kind::kOperation:
    case Command::Kind::kExpireIn: {
      auto result = transaction.Mutate(one_);
      if (!result.ok()) return result.status();
      TakeResult(*result, outcome);
      break;
    }
    case Command::Kind::kDeleteMany:
    case Command::Kind::kBatch: {
      const auto results = transaction.MutateMany(batch_);
      if (!results.ok()) return results.status();
      return ToOutcome(*results);
    }
    case Command::Kind::kFlushDatabase:
    case Command::Kind::kFlushAll:
      applied = transaction.Flush(FlushedDatabases());
      break;
    case Command::Kind::kSwapDatabases:
      applied =
          transaction.SwapDatabases(command_.database, command_.other_database);
      break;
    case Command::Kind::kWait:
    case Command::Kind::kLease:
    case Command::Kind::kFill:
    case Command::Kind::kCall:
    case Command::Kind::kTouch:
    case Command::Kind::kRevokePrefix:
      return UnknownCommand();
  }
  if (!applied.ok()) return applied;
  return outcome;
}

absl::Status PreparedCommand::Resume(engine::Transaction& transaction) const {
  absl::Status resumed = status_;
  for (size_t i = 0; resumed.ok() && i < batch_.size(); ++i) {
    const Mutation& each = batch_[i];
    const bool writes = each.kind != Mutation::Kind::kCheck &&
                        each.kind != Mutation::Kind::kReplay;
    // Only Mutate proposes a write again.
    resumed = writes ? transaction.Mutate(each).status()
                     : transaction.MutateAll({&each, 1});
  }
  return resumed;
}

absl::StatusOr<Outcome> PreparedCommand::ReadFrom(
    engine::Engine& engine) const {
  if (!status_.ok()) return status_;
  absl::StatusOr<engine::MutationResult> result = engine.Query(one_);
  if (!result.ok()) return result.status();
  return Outcome{.tuple = std::move(result->tuple)};
}

std::vector<int> PreparedCommand::FlushedDatabases() const {
  if (command_.kind == Command::Kind::kFlushDatabase)
    return {command_.database};
  std::vector<int> all(static_cast<size_t>(databases_));
  std::iota(all.begin(), all.end(), 0);
  return all;
}

// No key both has version 0 and exists.
void PreparedCommand::AddFailingCheck() {
  batch_.insert(batch_.begin(), {.kind = Mutation::Kind::kCheck,
                                 .existence = Mutation::Existence::kPresent,
                                 .version = 0});
}

std::shared_ptr<const Command> CopyCommand(const Command& command) {
  OperationList operations;
  ForEachOperation(command,
                   [&](const Operation& each) { operations.Add(each); });
  return OwningCommand(command, std::move(operations));
}

std::shared_ptr<const Command> OwningCommand(const Command& command,
                                             OperationList operations) {
  const auto owner = std::make_shared<std::pair<Command, OperationList>>(
      command, std::move(operations));
  auto& [owning, list] = *owner;
  const bool one = command.has_one_operation() && list.size() == 1;
  owning.operation = one ? list[0] : Operation{};
  owning.batch = one ? nullptr : &list;
  return {owner, &owning};
}

void ForEachKey(const Command& command,
                absl::FunctionRef<void(const KeyName&)> visit) {
  using Kind = Operation::Kind;
  ForEachOperation(command, [&](const Operation& each) {
    if (each.kind == Kind::kRule) {
      for (const KeyName& key : RuleCallOf(each).keys) visit(key);
    } else if (each.kind != Kind::kPublish && each.kind != Kind::kReplay) {
      visit({each.key, each.database});
      if (each.kind == Kind::kRename) visit({each.value, each.database});
    }
  });
}

bool IsPop(const Command& command) {
  const engine::Rule* const rule = RuleCallOf(command.operation).rule;
  return rule != nullptr && rule->has(engine::Rule::kPops);
}

size_t BytesOf(const Command& command) {
  size_t bytes = kCommandBytes;
  ForEachOperation(command, [&](const Operation& each) {
    bytes += kOperationBytes + each.key.size() + each.value.size();
  });
  return bytes;
}

}  // namespace vigil
