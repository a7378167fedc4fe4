#include "vigil/write/turns.h"

#include <algorithm>
#include <utility>

#include "engine/record/hash.h"

namespace vigil {
namespace {

// A turn that its replica abandons holds writers up for its whole length.
constexpr absl::Duration kTurnStep = absl::Milliseconds(50);
constexpr absl::Duration kTurnMax = absl::Seconds(1);
// Each write looks at all of them.
constexpr size_t kTurnsMax = 64;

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

absl::Duration Turns::LengthAfter(int losses) { return losses * kTurnStep; }

void Turns::OnAttempt(const Command& attempt, bool lost) {
  Turn next{attempt.reservation, attempt.ttl,
            clock_.Mono() + std::min(attempt.ttl, kTurnMax),
            SortedHashesOf(attempt)};
  const MutexLock lock(mu_);
  std::erase_if(turns_, [&](const auto& each) {
    return each.second.owner == attempt.reservation;
  });
  if (lost && turns_.size() < kTurnsMax)
    turns_.emplace(++begun_, std::move(next));
  any_ = !turns_.empty();
  ended_.NotifyAll();
}

bool Turns::GiveWay(const Command& command,
                    absl::Span<const engine::KeyName> keys,
                    absl::Duration patience) {
  const std::vector<uint64_t> wanted = SortedHashesOf(command, keys);
  const MonoTime now = clock_.Mono();
  const MutexLock lock(mu_);
  std::erase_if(turns_,
                [&](const auto& each) { return each.second.end <= now; });
  any_ = !turns_.empty();
  const auto found = std::ranges::find_if(turns_, [&](const auto& each) {
    const Turn& turn = each.second;
    // Also its own, which it has asked for with one loss less.
    if (command.reservation != 0 && turn.length < command.ttl) return false;
    return std::ranges::any_of(wanted, [&](uint64_t key) {
      return std::ranges::binary_search(turn.keys, key);
    });
  });
  if (found == turns_.end()) return true;
  if (patience <= absl::ZeroDuration()) return false;
  const uint64_t number = found->first;
  const MonoTime until = std::min(found->second.end, now + patience);
  while (turns_.contains(number) && ended_.WaitUntil(mu_, until)) continue;
  return true;
}

}  // namespace vigil
