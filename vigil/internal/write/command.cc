#include "vigil/internal/write/command.h"

#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/types/rule.h"
#include "engine/types/signature.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/write/procedures.h"

namespace vigil {
namespace {

constexpr char kPoppedPayload[] = "vigil/popped";

absl::Status UnconfirmedPopError(const absl::Status& missed, const Outcome& popped) {
  absl::Status error(
      missed.code(),
      absl::StrCat(
          "the pop has removed elements, but its store closed or failed before the pop was "
          "confirmed: the outcome is unknown. UnconfirmedValueOf() returns the elements (",
          missed.message(), ")"));
  missed.ForEachPayload([&](auto name, const absl::Cord& bytes) { error.SetPayload(name, bytes); });
  error.SetPayload(kPoppedPayload, absl::Cord(std::string(popped.tuple.view())));
  return engine::WithUnknownOutcome(std::move(error));
}

// Decodes `bytes` into a command that takes ownership of them. Returns null if bytes remain after
// the last member of Command that this version knows.
std::shared_ptr<Command> Own(std::string bytes, uint64_t receipt_leader,
                             std::vector<Version> versions) {
  struct Owner {
    std::string bytes;
    std::vector<Version> versions;
    Command command;
  };
  const auto owner = std::make_shared<Owner>();
  owner->bytes = std::move(bytes);
  owner->versions = std::move(versions);
  internal::TupleReader in(owner->bytes);
  in.Read(owner->command);
  if (!in.read_all()) return nullptr;
  owner->command.receipt.leader = receipt_leader;
  owner->command.versions = owner->versions;
  return {owner, &owner->command};
}

}  // namespace

std::string EncodeCommand(const Command& command) {
  std::string bytes;
  bytes.reserve(BytesOf(command));
  internal::TupleWriter(bytes).Add(command);
  return bytes;
}

absl::StatusOr<SharedCommand> DecodeCommand(std::string bytes, uint64_t receipt_leader,
                                            bool awaits_in_sync, std::optional<Ack> ack,
                                            std::vector<Version> versions) {
  const std::shared_ptr<Command> command =
      Own(std::move(bytes), receipt_leader, std::move(versions));
  if (command == nullptr) return engine::UnknownArgumentsError();
  command->ack = ack.value_or(internal::WithInSync(command->ack, awaits_in_sync));
  const Ack::Level level = internal::DurabilityOf(command->ack);
  if (command->kind > Command::kLastKind || level < Ack::kMemory || level > Ack::kQuorumDurable)
    return absl::InvalidArgumentError("the command has an unknown kind or Ack");
  if (absl::Status s = engine::CheckArguments(*command); !s.ok()) return s;
  return command;
}

std::shared_ptr<const Command> CopyCommand(const Command& command) {
  const std::shared_ptr<Command> copy = Own(EncodeCommand(command), command.receipt.leader,
                                            {command.versions.begin(), command.versions.end()});
  copy->ack = command.ack;
  copy->timeout = command.timeout;
  copy->wait = command.wait;
  return copy;
}

size_t BytesOf(const Command& command) {
  // An allowance for the fixed-size members. It is not sizeof(Command), because the limit on
  // forwarded writes must not change when the struct changes.
  constexpr size_t kOtherBytes = 248;
  return kOtherBytes + command.key.name.size() + command.more_keys.size() +
         command.arguments.size() + command.value.size();
}

void ForEachKey(const Command& command, absl::FunctionRef<void(const KeyName&)> visit) {
  if (!command.names_rule()) return command.ForEachOfMoreKeys(visit);
  // Look up only the operation's flags, which say where its keys are. Do not validate the command,
  // because its validity depends on the master's limits.
  const engine::Rule* const rule = engine::FindRule(command.rule);
  if (rule == nullptr) return;
  if (!rule->has(engine::Rule::kKeyless)) visit(command.key);
  command.ForEachOfMoreKeys(visit);
  if (!rule->has(engine::Rule::kBatch)) return;
  for (internal::TupleReader commands(command.value); !commands.done();) {
    const auto nested = commands.Read<Command>();
    // A batch must not contain another batch. Skipping such a batch bounds the recursion.
    if (nested.rule != internal::kBatchRule) ForEachKey(nested, visit);
  }
}

bool IsPop(const Command& command) {
  const engine::Rule* const rule = engine::FindRule(command.rule);
  return rule != nullptr && rule->has(engine::Rule::kPops);
}

bool CallsBuiltInProcedure(const Command& command) {
  return command.kind == Command::Kind::kCall &&
         internal::TupleReader(command.arguments).String().starts_with("__vigil__:");
}

bool AwaitsFate(const Command& command) {
  return internal::AwaitsAllOffered(command.ack) &&
         (IsPop(command) || CallsBuiltInProcedure(command));
}

bool MayGoUnseen(const Command& command) {
  if (!command.names_rule()) return command.kind != Command::Kind::kCall;
  const engine::Rule* const rule = engine::FindRule(command.rule);
  return rule != nullptr && (rule->has(engine::Rule::kPops) || rule->has(engine::Rule::kTakes) ||
                             rule->has(engine::Rule::kOfCaches));
}

bool RunsOnMaster(const Command& command) {
  const engine::Rule* const rule = engine::FindRule(command.rule);
  return rule != nullptr && rule->has(engine::Rule::kOnMaster);
}

bool UsesAnyKey(const Command& command) {
  const engine::Rule* const rule = engine::FindRule(command.rule);
  return rule != nullptr && rule->has(engine::Rule::kAnyKey);
}

absl::Status Conclude(const Command& command, const absl::StatusOr<Receipt>& receipt,
                      Outcome& outcome) {
  if (receipt.ok()) outcome.receipt = *receipt;
  if (receipt.ok() && command.kind != Command::Kind::kCall) return absl::OkStatus();
  absl::Status missed = receipt.status();
  if (!missed.ok() && !outcome.popped) return missed;
  if (command.kind == Command::Kind::kCall) {
    const ProcedureAnswer answer = ProcedureAnswer::Decode(outcome.tuple.view());
    if (!answer.result.ok()) return answer.result.status();
    if (!missed.ok()) missed.SetPayload(kPoppedPayload, absl::Cord(*answer.result));
    outcome.tuple.clear();
    internal::TupleWriter<>(outcome.tuple).Add(answer.changed);
    outcome.tuple.append(*answer.result);
  }
  if (!IsPop(command)) return missed;
  if (AwaitsFate(command)) return UnconfirmedPopError(missed, outcome);
  outcome.receipt = ReceiptOf(missed).value_or(Receipt{});
  return absl::OkStatus();
}

std::optional<std::string> UnconfirmedResultOf(const absl::Status& status) {
  const auto result = status.GetPayload(kPoppedPayload);
  if (!result) return std::nullopt;
  return std::string(*result);
}

}  // namespace vigil
