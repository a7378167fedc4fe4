#include "vigil/internal/write/transaction_impl.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/command/duration_check.h"
#include "engine/transaction/transaction.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/write/ack.h"
#include "vigil/internal/write/versions.h"

namespace vigil {

absl::Status CheckTransactOptions(const TransactOptions& options) {
  if (options.read_only && options.ack != Ack::kMemory) {
    return absl::InvalidArgumentError(
        absl::StrCat("ack is '", ToString(options.ack),
                     "' in a read_only transaction; allowed: kMemory. For fresh data, run it "
                     "within Node::Read"));
  }
  if (options.timeout == internal::kNotADuration) return internal::NotADurationError("timeout");
  return internal::CheckDuration("busy_after", options.busy_after);
}

absl::Status RunningTransaction::CalledFromBody() {
  return absl::FailedPreconditionError(
      "a node or client was called from the body of a transaction; neither the call nor the "
      "transaction has an effect. Use the Transaction that the body is given");
}

void RunningTransaction::Fail(const absl::Status& why) { misuse_.Update(why); }

std::optional<ValueView> RunningTransaction::Get(OneString key, const ReadOptions& options) {
  std::optional<ValueView> value = Find(key, options);
  // Fail the transaction, because the body would mistake a collection for an empty string.
  if (value && value->type != ValueType::kString) Fail(engine::WrongTypeError());
  return value;
}

absl::Status RunningTransaction::Adopt(const Command& command) {
  if (command.timeout != timeout_) {
    return absl::InvalidArgumentError(absl::StrCat(
        "timeout is ", absl::FormatDuration(command.timeout),
        " in a write of a transaction whose own is ",
        timeout_ == absl::InfiniteDuration() ? "unlimited" : absl::FormatDuration(timeout_),
        "; nothing was applied. Set TransactOptions::timeout instead"));
  }
  ack_ = internal::AckForBoth(ack_, command.ack);
  return absl::OkStatus();
}

absl::Status RunningTransaction::Admit(const Command& command) {
  if (internal::HasNotADuration(command)) [[unlikely]]
    return internal::NotADurationError(command);
  if (command.kind == Command::Kind::kWait) {
    return absl::InvalidArgumentError("a transaction cannot wait; call Wait after it");
  }
  if (command.kind == Command::Kind::kCall)
    return absl::InvalidArgumentError("a transaction cannot call a procedure");
  if (command.wait > absl::ZeroDuration())
    return absl::InvalidArgumentError(
        "a transaction cannot wait for an element; leave `wait` at zero");
  const absl::Status adopted = Adopt(command);
  if (!adopted.ok()) Fail(adopted);
  return adopted;
}

bool TransactionImpl::Has(int database) const {
  return engine::IsDatabase(database, engine_.limits().databases);
}

absl::Time TransactionImpl::now() { return absl::FromUnixMillis(engine_.now().ms); }

std::optional<ValueView> TransactionImpl::Find(OneString key, const ReadOptions& options) {
  if (!Has(options.database)) return std::nullopt;
  const auto entry = engine_.Get(key, options.database);
  if (!entry) return std::nullopt;
  return ValueView{entry->value, VersionOf(entry->version), ToTime(entry->expires_at), entry->type};
}

std::optional<std::string> TransactionImpl::GetRange(OneString key, uint64_t offset,
                                                     uint64_t length, const ReadOptions& options) {
  if (!Has(options.database)) return std::nullopt;
  return engine_.GetRange(key, offset, length, options.database);
}

std::optional<KeyInfo> TransactionImpl::Inspect(OneString key, const ReadOptions& options) {
  if (!Has(options.database)) return std::nullopt;
  std::optional<KeyInfo> info = engine_.Inspect(key, options.database);
  if (info) info->version = VersionOf(info->version.index);
  return info;
}

ScanPage TransactionImpl::Scan(const ScanOptions& options) {
  if (!Has(options.database)) return {};
  return engine_.Scan(options);
}

std::optional<std::string> TransactionImpl::RandomKey(const ReadOptions& options) {
  if (!Has(options.database)) return std::nullopt;
  return engine_.RandomKey(options.database);
}

uint64_t TransactionImpl::KeyCount(const ReadOptions& options) {
  return Has(options.database) ? engine_.KeyCount(options.database) : 0;
}

WatchedKey TransactionImpl::Watch(const KeyName& key) {
  if (!Has(key.database)) return {};
  return {std::string(key.name), key.database,
          std::make_shared<engine::KeyWatch>(engine_.Watch(key.name, key.database))};
}

bool TransactionImpl::Changed(const WatchedKey& watched) {
  if (watched.seen == nullptr || !Has(watched.database)) return true;
  return engine_.Changed(watched.name, watched.database,
                         *static_cast<const engine::KeyWatch*>(watched.seen.get()));
}

absl::Status TransactionImpl::ExecuteCommand(const Command& command, Outcome& outcome) {
  if (absl::Status s = Admit(command); !s.ok()) return s;
  if (command.versions.empty() || port_ == nullptr) return engine_.Execute(command, outcome);
  const SharedCommand failing = WithLostVersionsFailing(command, *port_);
  return engine_.Execute(failing ? *failing : command, outcome);
}

std::optional<CommitResult> TransactionImpl::CommitAndContinue() {
  if (!committed_ || !misuse().ok() || ack() != committed_->ack) return std::nullopt;
  committed_->popped = engine_.popped();
  const std::optional<uint64_t> index = engine_.CommitAndContinue();
  if (!index) return std::nullopt;
  committed_->receipt.index = *index;
  committed_->changed = *index != 0;
  return committed_;
}

[[gnu::flatten]] std::optional<CommitResult> CommitAndContinue(Transaction& transaction) {
  return static_cast<TransactionImpl&>(transaction).CommitAndContinue();
}

WatchedKey WatchKey(Transaction& transaction, const KeyName& key) {
  return static_cast<TransactionImpl&>(transaction).Watch(key);
}

bool HasChanged(Transaction& transaction, const WatchedKey& watched) {
  return static_cast<TransactionImpl&>(transaction).Changed(watched);
}

void ReleaseViews(Transaction& transaction) {
  static_cast<TransactionImpl&>(transaction).engine().ReleaseViews();
}

void Borrow(Transaction& transaction, std::string_view bytes) {
  static_cast<TransactionImpl&>(transaction).engine().draft().Borrow(bytes);
}

bool HasPopped(Transaction& transaction) {
  return static_cast<TransactionImpl&>(transaction).engine().popped();
}

bool OverMemoryLimit(Transaction& transaction) {
  return static_cast<TransactionImpl&>(transaction).engine().OverMemoryLimit();
}

void SetReadsTouch(Transaction& transaction, bool touch) {
  static_cast<TransactionImpl&>(transaction).engine().set_touches(touch);
}

ExternalReplicaState GetExternalReplica(Transaction& transaction) {
  auto [phase, offset] = static_cast<TransactionImpl&>(transaction).engine().external_replica();
  return {static_cast<ExternalReplicaState::Phase>(phase), std::move(offset)};
}

absl::Status SetExternalReplica(Transaction& transaction, const ExternalReplicaState& state) {
  return static_cast<TransactionImpl&>(transaction)
      .engine()
      .SetExternalReplica({static_cast<engine::ExternalReplicaPhase>(state.phase), state.offset});
}

}  // namespace vigil
