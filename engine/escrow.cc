#include "engine/escrow.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "engine/base/reason.h"
#include "engine/record/databases.h"
#include "engine/record/tuple.h"
#include "engine/transaction/transaction.h"
#include "engine/types/rule.h"

namespace vigil::engine {
namespace {

// All shards are locked while so many elements are put back.
constexpr size_t kPutBackPerRecordMax = 1024;
// A day. A late confirmation deletes a deposit, but not the entry of its progress.
constexpr int64_t kPutBackProgressTtlMs = 86'400'000;
// A smaller step of the wall clock leaves enough of the grace. Some virtual machines make
// such steps so often that the grace would never end.
constexpr int64_t kClockJumpMsMin = 10'000;

// A deposit, decoded. Lifetime: that of its bytes.
struct Deposit {
  struct Pop {
    uint8_t physical = 0;
    std::string_view key;
    WallTime expires_at;
    std::string_view inverse = {};
  };

  // nullopt: it has no layout that this version knows.
  static std::optional<Deposit> Decode(std::string_view bytes) {
    TupleReader in(bytes);
    Deposit deposit{.lone = in.Bool()};
    std::string again = EncodeTuple(deposit.lone);
    while (!in.rest().empty()) {
      Pop& pop = deposit.pops.emplace_back(ReadSource(in));
      pop.inverse = in.String();
      TupleWriter(again).Add(pop.physical, pop.key, pop.expires_at.ms,
                             pop.inverse);
    }
    if (again == bytes && deposit.NamesRules()) return deposit;
    // Builds before 0.2 wrote one lone pop, whose inverse is the rest.
    in = TupleReader(bytes);
    deposit = {.lone = true, .pops = {ReadSource(in)}};
    deposit.pops[0].inverse = in.rest();
    if (deposit.NamesRules()) return deposit;
    return std::nullopt;
  }
  static Pop ReadSource(TupleReader& in) {
    return {static_cast<uint8_t>(in.Integer()), in.String(), {in.Integer()}};
  }
  bool NamesRules() const {
    return !pops.empty() && std::ranges::all_of(pops, [](const Pop& pop) {
      const std::string_view call = TupleReader(pop.inverse).String();
      return std::ranges::count(AllRules(), TupleReader(call).String(),
                                &Rule::name) > 0;
    });
  }

  bool lone = false;
  std::vector<Pop> pops = {};
};

// One record of a put-back. Adding elements takes more of a record than popping them, so a
// large deposit needs several. Between those, another entry says how many of its bytes are done.
class PutBackStep {
 public:
  PutBackStep(Transaction& data, std::string_view name, size_t key_bytes_max)
      : data_(data),
        name_(name),
        deposit_(data.FindOwn(name)),
        key_bytes_max_(key_bytes_max) {}

  // Puts back up to `count` elements, and returns whether the deposit has more.
  absl::StatusOr<bool> Run(size_t count) {
    if (!deposit_.exists) return false;
    const std::string progress = "done/" + std::string(name_);
    const KeyState before = data_.FindOwn(progress);
    done_bytes_ = TupleReader(before.value).Unsigned();
    const std::optional<Deposit> deposit = Deposit::Decode(deposit_.value);
    if (!deposit)
      return absl::UnimplementedError("a deposit is of a newer version");
    for (const Deposit::Pop& pop : deposit->pops) {
      if (absl::Status s = Return(pop, deposit->lone, count); !s.ok()) return s;
    }
    const bool more = count == 0 && done_bytes_ < deposit_.value.size();
    Batch::Change next{
        .database = kOwnDatabase, .key = progress, .exists = more};
    if (more) {
      next.value = EncodeTuple(done_bytes_);
      next.expires_at = {data_.now().ms + kPutBackProgressTtlMs};
    }
    if (more || before.exists) data_.batch().Rewrite(std::move(next), {});
    if (!more) data_.batch().Delete(kOwnDatabase, name_, deposit_);
    return more;
  }

  // The last that it has added to; empty: none.
  const std::string& dead_letter_key() const { return dead_letter_key_; }

 private:
  absl::Status Return(const Deposit::Pop& pop, bool lone, size_t& count) {
    if (count == 0) return absl::OkStatus();
    const uint8_t physical = pop.physical;
    TupleReader inverse(pop.inverse);
    const std::string_view rule = inverse.String();
    const std::string call =
        std::string(rule) + TakeItems(inverse.rest(), count);
    if (call == rule ||
        data_.FindOwn(FlushKey(physical)).version > deposit_.version)
      return absl::OkStatus();
    const DatabaseNumbers numbers(data_.FindOwn(kMapKey).value);
    const Mutation add{.kind = Mutation::Kind::kRule,
                       .database = numbers.Logical(physical),
                       .key = pop.key,
                       .value = call};
    return lone ? AddToSource(add, pop.expires_at) : AddToDeadLetters(add);
  }

  // Up to `count` of those that are not done yet, as a list. `items` is a part of the deposit.
  std::string TakeItems(std::string_view items, size_t& count) {
    const size_t end =
        static_cast<size_t>(items.data() - deposit_.value.data()) +
        items.size();
    if (end <= done_bytes_) return {};
    items.remove_prefix(items.size() -
                        std::min(items.size(), end - done_bytes_));
    std::string list;
    TupleReader in(items);
    for (; count > 0 && !in.rest().empty(); --count) {
      TupleWriter(list).Item();
      list += in.String();
    }
    done_bytes_ = end - in.rest().size();
    return list;
  }

  absl::Status AddToSource(const Mutation& add, WallTime expires_at) {
    const bool existed = data_.Inspect(add.key, add.database).has_value();
    absl::Status added = data_.Mutate(add).status();
    if (ReasonIn(added) == Reason::kWrongType) return AddToDeadLetters(add);
    if (!added.ok() || existed || expires_at == WallTime{}) return added;
    return data_
        .Mutate({.kind = Mutation::Kind::kExpire,
                 .database = add.database,
                 .key = add.key,
                 .expires_at = expires_at})
        .status();
  }

  absl::Status AddToDeadLetters(Mutation add) {
    const std::string_view rule = TupleReader(add.value).String();
    const std::string type(rule.substr(0, rule.find('.')));
    dead_letter_key_ =
        ("__vigil__:undelivered:" + type + ":" + std::string(add.key))
            .substr(0, key_bytes_max_);
    add.key = dead_letter_key_;
    return data_.Mutate(add).status();
  }

  Transaction& data_;
  const std::string_view name_;
  const KeyState deposit_;
  const size_t key_bytes_max_;
  size_t done_bytes_ = 0;
  std::string dead_letter_key_;
};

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
void Escrow::OnGateOpened() {
  ClockHasJumped();  // earlier jumps do not matter
  grace_from_ms_ = clock_.Wall().ms;
}

bool Escrow::ClockHasJumped() {
  const int64_t offset =
      clock_.Wall().ms - absl::ToInt64Milliseconds(clock_.Mono() - MonoTime{});
  return std::abs(offset - wall_minus_mono_ms_.exchange(offset)) >=
         kClockJumpMsMin;
}

// The grace is real time: a clock that jumps must not put back all that is under way.
void Escrow::OnExpired(std::string_view key, WallTime at) {
  const WallTime now = clock_.Wall();
  if (ClockHasJumped()) grace_from_ms_ = clock_.Wall().ms;
  const int64_t since = std::max(at.ms, grace_from_ms_.load());
  if (absl::Milliseconds(now.ms - since) < options_.escrow_grace) return;
  PutBack(key, /*gate=*/0).IgnoreError();  // the next round tries again
}

// This is rare, so it locks all keys instead of finding out which it needs.
absl::Status Escrow::PutBack(std::string_view key, uint64_t gate) {
  for (size_t count = kPutBackPerRecordMax;;) {
    absl::StatusOr<bool> more;
    std::string dead_letter_key;
    const auto body = [&](Transaction* data) {
      PutBackStep step(*data, key, options_.key_bytes_max);
      more = step.Run(count);
      dead_letter_key = step.dead_letter_key();
      return more.status();
    };
    const auto index =
        writes_.Transact({.all_keys = true, .gate = gate, .deposit = key}, body,
                         MonoTime{}, nullptr);
    if (index.ok() && !dead_letter_key.empty()) {
      vigil::LogMessage(logger_, LogLevel::kWarning,
                        "popped elements may not have reached their caller, "
                        "and cannot be put back; they are now in the key " +
                            absl::CHexEscape(dead_letter_key));
    }
    if (ReasonIn(index.status()) == Reason::kTooLarge && count > 1) {
      count /= 2;
    } else if (!index.ok() || !*more) {
      return index.status();
    }
  }
}

}  // namespace vigil::engine
