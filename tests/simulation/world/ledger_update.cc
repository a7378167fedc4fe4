#include "tests/simulation/world/ledger_update.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/types/list.h"

namespace vigil::simulation {
namespace {

constexpr KeyName kSignatures{"signatures", {.database = 4}};

}  // namespace

LedgerUpdate::LedgerUpdate(World& world, Process& process, uint64_t unique, std::string channel)
    : world_(world),
      process_(process),
      channel_(std::move(channel)),
      invoked_(world.scheduler.now()),
      deletes_(world.random.Uniform(4) == 0),
      gives_up_(world.random.Uniform(8) == 0) {
  const uint64_t first = world.random.Uniform(3);
  names_ = {absl::StrCat("ledger/", first), absl::StrCat("ledger/", (first + 1) % 3),
            "ledger/signed"};
  for (const std::string& name : names_) keys.push_back({name, {.database = 0}});
  if (world.profile.collections) keys.push_back(kSignatures);
  number = unique;
}

// The end of the list stands for the signed key, so the checks notice if it is stale.
absl::Status LedgerUpdate::SignList(Transaction& transaction, SerialTransactions::Run& run) {
  constexpr uint64_t kKept = 20;  // several pages
  const auto list = transaction.List(kSignatures);
  const auto last = list.Get(-1);
  if (!last.ok() && !absl::IsNotFound(last.status())) return last.status();
  run.read[names_[2]] = last.ok() ? std::optional(*last) : std::nullopt;
  const auto size = list.PushBack(text_);
  if (!size.ok() || size->value <= kKept) return size.status();
  if (size->value > kKept + 1) world_.checks.Fail("serial: the pop of a transaction is lost");
  return list.PopFront().status();
}

void LedgerUpdate::OnRunBegins() { text_ = absl::StrCat("t", number, ".", ++runs_); }

absl::Status LedgerUpdate::Body(Transaction& transaction) {
  const auto get = [&](const std::string& key) -> std::optional<std::string> {
    const auto value = transaction.Get(key);
    if (!value) return std::nullopt;
    return std::string(value->data);
  };
  SerialTransactions::Run run{.update = number};
  for (const size_t i : {0, 1}) run.read[names_[i]] = get(names_[i]);
  run.written = {{names_[1], text_}, {names_[2], text_}};
  if (deletes_ && run.read[names_[1]]) run.written[names_[1]].reset();
  for (const auto& [key, value] : run.written) {
    const absl::Status written =
        value ? transaction.Set(key, *value).status() : transaction.Delete(key).status();
    if (!written.ok()) return written;
    if (get(key) != value) world_.checks.Fail("serial: a body does not see its own write");
  }
  if (world_.profile.collections) {
    if (absl::Status s = SignList(transaction, run); !s.ok()) return s;
  }
  world_.checks.transactions.OnRun(text_, std::move(run));
  if (const auto sent = transaction.Publish(channel_, text_); !sent.ok()) return sent.status();
  return gives_up_ ? absl::OutOfRangeError("gives up") : absl::OkStatus();
}

void LedgerUpdate::OnApplied(const Position& at) {
  applied_ = &world_.checks.operations.emplace_back(Operation{.kind = Operation::Kind::kTransaction,
                                                              .machine = process_.machine(),
                                                              .key = channel_,
                                                              .value = text_,
                                                              .ack = world_.profile.Promised(ack),
                                                              .invoked = invoked_,
                                                              .at = at});
  world_.checks.OnApplied(*applied_, process_.member().branch());
}

void LedgerUpdate::OnProposed(const Position& read_at) {
  world_.checks.once.OnSent(text_, invoked_);
  world_.checks.transactions.OnProposed(text_, read_at);
}

void LedgerUpdate::OnDone(const absl::StatusOr<Receipt>& receipt) {
  Checks& checks = world_.checks;
  const MonoTime now = world_.scheduler.now();
  if (!receipt.ok()) {
    if (!MayBeApplied(receipt.status())) checks.transactions.OnRefused(number);
    return;
  }
  ++world_.transactions;
  if (applied_ != nullptr) return checks.OnAcked(*applied_, now);
  if (runs_ > 1) ++world_.transactions_repeated;
  checks.Fail(checks.once.OnDone(text_, *receipt, /*size=*/0, now));
}

}  // namespace vigil::simulation
