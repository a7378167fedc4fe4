#include "engine/escrow.h"

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/reason.h"
#include "engine/record/databases.h"
#include "engine/record/tuple.h"
#include "engine/transaction.h"

namespace vigil::engine {
namespace {

// All shards are locked while so many elements are put back.
constexpr size_t kPutBackPerRecordMax = 1024;
// A day. A late confirmation deletes a deposit, but not the entry of its progress.
constexpr int64_t kPutBackProgressTtlMs = 86'400'000;

// Puts back up to `count` elements of a deposit, and returns whether it has more. Adding
// elements takes more of a record than popping them, so a large deposit needs several records.
// Between those, another entry says how many of its bytes are left.
absl::StatusOr<bool> PutBackSome(Transaction& data, std::string_view name,
                                 size_t count) {
  const KeyState deposit = data.FindOwn(name);
  if (!deposit.exists) return false;
  TupleReader in(deposit.value);
  const auto physical = static_cast<uint8_t>(in.Integer());
  Mutation write{
      .kind = Mutation::Kind::kRule,
      .database =
          DatabaseNumbers(data.FindOwn(kMapKey).value).Logical(physical),
      .key = in.String()};
  const WallTime expires_at{in.Integer()};
  std::string call(in.String());
  const std::string progress = "left/" + std::string(name);
  const KeyState left = data.FindOwn(progress);
  if (left.exists) {
    const size_t bytes =
        std::min<size_t>(in.rest().size(), TupleReader(left.value).Unsigned());
    in = TupleReader(in.rest().substr(in.rest().size() - bytes));
  }
  for (; count > 0 && !in.rest().empty(); --count) {
    TupleWriter(call).Item();
    call += in.String();
  }

  if (data.FindOwn(FlushKey(physical)).version < deposit.version) {
    const bool existed = data.Inspect(write.key, write.database).has_value();
    write.value = call;
    absl::Status added = data.Mutate(write).status();
    if (added.ok() && !existed && expires_at != WallTime{}) {
      added = data.Mutate({.kind = Mutation::Kind::kExpire,
                           .database = write.database,
                           .key = write.key,
                           .expires_at = expires_at})
                  .status();
    }
    if (!added.ok() && ReasonIn(added) != Reason::kWrongType) return added;
  }

  const bool more = !in.rest().empty();
  Batch::Change next{.database = kOwnDatabase, .key = progress, .exists = more};
  if (more) {
    TupleWriter(next.value).Add(in.rest().size());
    next.expires_at = {data.now().ms + kPutBackProgressTtlMs};
  }
  if (more || left.exists) data.batch().Rewrite(std::move(next), {});
  if (!more) data.batch().Delete(kOwnDatabase, name, deposit);
  return more;
}

}  // namespace

absl::Status Escrow::Settle(std::string_view key, uint64_t delivered,
                            uint64_t gate) {
  if (!IsDeposit(kOwnDatabase, key))
    return absl::InvalidArgumentError("not the key of a deposit");
  bool undelivered = false;
  const auto release = [&](Transaction* data) {
    const KeyState deposit = data->FindOwn(key);
    undelivered = deposit.exists && deposit.version != delivered;
    if (deposit.exists && !undelivered)
      data->batch().Delete(kOwnDatabase, key, deposit);
    return absl::OkStatus();
  };
  const auto index = writes_.Transact({.gate = gate, .deposit = key}, release,
                                      MonoTime{}, nullptr);
  return index.ok() && undelivered ? PutBack(key, gate) : index.status();
}

// While there was no master, nobody could confirm a delivery. So a new one waits, too.
void Escrow::OnExpired(std::string_view key, WallTime at) {
  const int64_t since = std::max(at.ms, opened_ms_.load());
  if (absl::Milliseconds(clock_.Wall().ms - since) < grace_) return;
  PutBack(key, /*gate=*/0).IgnoreError();  // the next round tries again
}

// This is rare, so it locks all keys instead of finding out which it needs.
absl::Status Escrow::PutBack(std::string_view key, uint64_t gate) {
  for (size_t count = kPutBackPerRecordMax;;) {
    absl::StatusOr<bool> more;
    const auto body = [&](Transaction* data) {
      more = PutBackSome(*data, key, count);
      return more.status();
    };
    const auto index =
        writes_.Transact({.all_keys = true, .gate = gate, .deposit = key}, body,
                         MonoTime{}, nullptr);
    if (ReasonIn(index.status()) == Reason::kTooLarge && count > 1) {
      count /= 2;
    } else if (!index.ok() || !*more) {
      return index.status();
    }
  }
}

}  // namespace vigil::engine
