#include "vigil/internal/write/reservations.h"

#include <algorithm>
#include <utility>

#include "engine/record/hash.h"

namespace vigil {
namespace {

// A reservation that its replica abandons holds writers up for its whole length.
constexpr absl::Duration kReservationStep = absl::Milliseconds(50);
constexpr absl::Duration kReservationMax = absl::Seconds(1);
constexpr int kLossesOfStarving = 8;
// Each write looks at all of them.
constexpr size_t kReservationsMax = 64;

std::vector<uint64_t> SortedHashesOf(
    const Command& command, absl::Span<const engine::KeyName> more = {}) {
  std::vector<uint64_t> hashes;
  const auto add = [&](const engine::KeyName& key) {
    hashes.push_back(engine::HashKey(static_cast<uint8_t>(key.database),
                                     key.name, /*seed=*/0));
  };
  ForEachKey(command, add);
  std::ranges::for_each(more, add);
  std::ranges::sort(hashes);
  return hashes;
}

}  // namespace

absl::Duration Reservations::LengthAfter(int losses) {
  return losses * kReservationStep;
}

void Reservations::OnAttempt(const Command& attempt, bool lost) {
  Reservation next{attempt.reservation, attempt.ttl,
                   clock_.Mono() + std::min(attempt.ttl, kReservationMax),
                   SortedHashesOf(attempt)};
  const MutexLock lock(mu_);
  std::erase_if(reservations_, [&](const auto& each) {
    return each.second.owner == attempt.reservation;
  });
  if (lost && reservations_.size() < kReservationsMax)
    reservations_.emplace(++begun_, std::move(next));
  any_ = !reservations_.empty();
  ended_.NotifyAll();
}

uint64_t Reservations::FindConflict(const Command& command,
                                    const std::vector<uint64_t>& hashes,
                                    absl::Duration length_min) {
  const MonoTime now = clock_.Mono();
  std::erase_if(reservations_,
                [&](const auto& each) { return each.second.end <= now; });
  any_ = !reservations_.empty();
  // This also leaves out its own, which it has asked for with one loss less.
  if (command.reservation != 0) length_min = std::max(length_min, command.ttl);
  for (const auto& each : reservations_) {
    const auto is_reserved = [&](uint64_t key) {
      return std::ranges::binary_search(each.second.keys, key);
    };
    if (each.second.length >= length_min &&
        (command.all_keys || std::ranges::any_of(hashes, is_reserved)))
      return each.first;
  }
  return 0;
}

bool Reservations::Refuse(const Command& command,
                          absl::Span<const engine::KeyName> keys,
                          GivesWay gives_way) {
  if (gives_way == GivesWay::kNever) return false;
  const std::vector<uint64_t> hashes = SortedHashesOf(command, keys);
  // The attempt that reserves does not count its own loss.
  const int losses = gives_way == GivesWay::kAlways ? 0 : kLossesOfStarving - 1;
  const MutexLock lock(mu_);
  return FindConflict(command, hashes, LengthAfter(losses)) != 0;
}

void Reservations::Await(const Command& command,
                         absl::Span<const engine::KeyName> keys,
                         absl::Duration patience) {
  const std::vector<uint64_t> hashes = SortedHashesOf(command, keys);
  const MutexLock lock(mu_);
  const uint64_t number = FindConflict(command, hashes, absl::ZeroDuration());
  if (number == 0) return;
  const MonoTime until =
      std::min(reservations_.at(number).end, clock_.Mono() + patience);
  while (reservations_.contains(number) && ended_.WaitUntil(mu_, until))
    continue;
}

}  // namespace vigil
