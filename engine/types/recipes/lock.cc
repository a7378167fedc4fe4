// The rules of a lock (vigil/recipes/lock.h). A lock is stored in two strings:
//
//   key 0   the LockState, and the wait queue
//   key 1   the *grant*, a random number chosen by the call that took the lock.
//           The version of this key is the fencing token. In a group of CacheNodes, a space and the
//           WriteLimits::token_base may follow the grant. That number is added to the version.
//
// The wall clock is used only to drop unresponsive waiters from the queue. A holder loses the lock
// when a caller reports a *stale beat*: a value of LockState::beat that the caller has seen
// unchanged for a whole ttl (vigil/recipes/README.md).
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

// The maximum length of the wait queue, because each operation reads all of it. Further waiters
// join as the queue shortens.
constexpr size_t kLockWaitersMax = 1024;
// The format number, which is the first field of a stored lock. It must stay below 24. The number
// 24 is encoded as the byte '0', and IsBlank() takes a leading digit for the old text format.
constexpr int kLockFormat = 1;

// Returns true if the lock has no stored state, and so is free. A value that begins with a digit
// also counts as no state. In the old format, a lock is a text that begins with the ttl, such as
// "10s", and upgrades do not rewrite such values.
bool IsBlank(const KeyState& lock) {
  return !lock.exists || (!lock.value.empty() && lock.value[0] >= '0' && lock.value[0] <= '9');
}

int64_t Bounded(int64_t ms) { return std::clamp<int64_t>(ms, 0, kDurationMsMax); }

// When a holder or a waiter last wrote, and for how long that write keeps it alive.
struct Heartbeat {
  static auto Members(auto& self) { return std::tie(self.caller, self.ttl_ms, self.at_ms); }
  // Uses the absolute value, so that setting the clock back does not keep dead waiters alive.
  int64_t AgeAt(WallTime now) const { return std::abs(now.ms - Bounded(at_ms)); }

  uint64_t caller = 0;  // Identifies one call of Acquire. 0 means nobody.
  int64_t ttl_ms = 0;
  int64_t at_ms = 0;
};

struct LockState {
  static auto Members(auto& self) { return std::tie(self.holder, self.beat, self.name); }

  Heartbeat holder = {};
  uint64_t beat = 0;  // Changes with each renewal, and never repeats. 0 if the lock is free.
  std::string name = {};
};

class OpenLock {
 public:
  // Reads the lock. An unknown format fails the rule or, if `may_fail` is false, reads as a free
  // lock.
  explicit OpenLock(Invocation& op, bool may_fail = true)
      : op_(op), key_(op.Locate(0)), owner_(op.Locate(1)) {
    const KeyState stored = op.PeekString(key_).value_or(KeyState{});
    if (IsBlank(stored)) return;
    if (TupleReader in(stored.value); in.Integer() == kLockFormat) {
      in.Read(state);
      in.Read(waiters);
      if (in.read_all()) return;  // Extra fields mean an unknown format: Save() would drop them.
    }
    state = {};
    if (may_fail) op.FailAsUnknownFormat("this lock");
  }

  bool held() const { return state.holder.caller != 0; }
  KeyState owner() const { return op_.Peek(owner_); }
  bool WasGranted(uint64_t grant) const {
    const std::string_view text = owner().value;
    return held() && text.substr(0, text.find(' ')) == std::to_string(grant);
  }
  uint64_t token() const {
    const KeyState stored = owner();
    uint64_t base = 0;
    if (const size_t space = stored.value.find(' '); space != std::string_view::npos)
      std::from_chars(stored.value.data() + space + 1, stored.value.data() + stored.value.size(),
                      base);
    return base + stored.version;
  }
  // Locks are never evicted, so those of a CacheNode may take a sixteenth of each shard's memory.
  bool HasRoom() const {
    const size_t share =
        op_.workspace().max_memory() / 16 / op_.workspace().locks().data().shards();
    return !op_.limits().of_cache_node || share == 0 || op_.Peek(key_).exists ||
           key_.stored.shard->recipe_keys().lock_bytes < share;
  }

  // Drops waiters that have not written for 4/5 of their ttl. A live waiter writes five times per
  // ttl, so the next waiter notices a dead one within one ttl.
  void DropSilentWaiters(uint64_t except) {
    std::erase_if(waiters, [&](const Heartbeat& waiter) {
      return waiter.caller != except && waiter.AgeAt(op_.now()) > Bounded(waiter.ttl_ms) * 4 / 5;
    });
  }
  void Leave(uint64_t caller) {
    std::erase_if(waiters, [&](const Heartbeat& each) { return each.caller == caller; });
  }
  void Grant(const Heartbeat& to, uint64_t grant, std::string_view name) {
    Leave(to.caller);
    state = {to, grant | 1, std::string(name)};
    const uint64_t base = op_.limits().token_base;
    op_.Set(owner_, base == 0 ? std::to_string(grant) : absl::StrCat(grant, " ", base), {});
  }
  void Free() {
    state = {};
    if (owner().exists) op_.Delete(owner_);
  }
  void Save() {
    const KeyState stored = op_.Peek(key_);
    if (!held() && waiters.empty()) return stored.exists ? op_.Delete(key_) : void();
    // A free lock expires with its waiters, so that no key is left if they all die.
    WallTime expires_at;
    for (size_t i = 0; i < waiters.size() && !held(); ++i)
      expires_at = std::max(expires_at, {op_.now().ms + Bounded(waiters[i].ttl_ms)});
    const std::string bytes = TupleOf(kLockFormat, state, waiters);
    if (bytes == stored.value) return;
    if (!stored.exists) return op_.Set(key_, bytes, expires_at);
    // An operation changes little of a long wait queue, so log only the difference.
    op_.Fail(op_.limits().CheckValue(bytes.size()));
    if (op_.MayWrite()) op_.draft().Rewrite(key_, bytes, expires_at);
  }

  LockState state;
  std::vector<Heartbeat> waiters;

 private:
  Invocation& op_;
  const KeyRef key_;
  const KeyRef owner_;
};

// Takes the lock, or else joins or stays in the wait queue.
// Arguments: caller, ttl, grant, whether to wait, a stale beat, the holder's name.
// Result: whether the lock was taken; the holder's beat, ttl and heartbeat age; any token base.
void LockAcquire(Invocation& op) {
  const Heartbeat self{std::max<uint64_t>(op.in.Unsigned(), 1), op.in.Integer(), op.now().ms};
  const uint64_t grant = op.in.Unsigned();
  const bool waits = op.in.Bool();
  op.draft().SetSavepoint();
  OpenLock lock(op);
  if (op.ok() && !lock.HasRoom()) {
    return op.Fail(WithReason(Reason::kOutOfMemory,
                              absl::ResourceExhaustedError(
                                  "the locks take a sixteenth of the CacheNode's max_memory; "
                                  "nothing was applied. Hold fewer locks, or raise max_memory")));
  }
  if (op.in.Unsigned() == lock.state.beat) lock.Free();
  lock.DropSilentWaiters(self.caller);
  // Grant a free lock if nobody waits ahead of the caller. Also grant it again to its holder, which
  // may be retrying because an earlier answer was lost.
  const bool takes = lock.held() ? lock.state.holder.caller == self.caller
                                 : lock.waiters.empty() || lock.waiters[0].caller == self.caller;
  const auto place = std::ranges::find(lock.waiters, self.caller, &Heartbeat::caller);
  if (takes) {
    lock.Grant(self, grant, op.in.String());
  } else if (!waits) {
    lock.Leave(self.caller);
  } else if (place != lock.waiters.end()) {
    *place = self;
  } else if (lock.waiters.size() < kLockWaitersMax) {
    lock.waiters.push_back(self);
  }
  lock.Save();
  const Heartbeat& holder = lock.state.holder;
  op.out.Add(takes, lock.state.beat, holder.ttl_ms, holder.AgeAt(op.now()));
  if (op.limits().token_base != 0) op.out.Add(op.limits().token_base);
}

// Renews the lock. Within a batch, a lock of an unknown format is not an error, because that would
// also fail the renewals of the other leases in the batch.
// Arguments: grant. Result: whether that grant still holds the lock.
void LockRenew(Invocation& op) {
  OpenLock lock(op, /*may_fail=*/!op.in_batch());
  const bool holds = lock.WasGranted(op.in.Unsigned());
  op.out.Add(holds);
  if (!holds) return;
  lock.state.beat += 2;
  lock.state.holder.at_ms = op.now().ms;
  lock.Save();
}

// Releases the lock, or leaves its wait queue.
// Arguments: caller, grant. Result: whether that grant still held the lock.
void LockRelease(Invocation& op) {
  const uint64_t caller = op.in.Unsigned();
  op.draft().SetSavepoint();
  OpenLock lock(op);
  op.out.Add(lock.WasGranted(op.in.Unsigned()));
  if (lock.state.holder.caller == caller) lock.Free();
  lock.Leave(caller);
  lock.DropSilentWaiters(caller);
  lock.Save();
}

// Frees a lock whose holder has stopped renewing it. Called by the LockReaper.
// Arguments: a stale beat. Result: the holder's beat and ttl.
void LockReap(Invocation& op) {
  op.draft().SetSavepoint();
  OpenLock lock(op);
  if (lock.held() && op.in.Unsigned() == lock.state.beat) {
    lock.Free();
    lock.DropSilentWaiters(0);
    lock.Save();
  }
  op.out.Add(lock.state.beat, Bounded(lock.state.holder.ttl_ms));
}

// Checks whose turn it is. A node with waiters runs this at each change, so it decodes only the
// first waiter. Arguments: a caller, or nothing to match any caller. Result: the first waiter if it
// matches and the lock is free, and otherwise nothing.
void LockTurn(Invocation& op) {
  const KeyState stored = op.PeekString(op.Locate()).value_or(KeyState{});
  if (IsBlank(stored)) return;
  TupleReader in(stored.value);
  if (in.Integer() != kLockFormat) return op.FailAsUnknownFormat("this lock");
  if (in.Read<LockState>().beat != 0 || !in.More()) return;
  const uint64_t first = in.Unsigned();
  if (op.in.done() || op.in.Unsigned() == first) op.out.Add(first);
}

// Result: the fields of vigil::LockStatus.
void LockDescribe(Invocation& op) {
  OpenLock lock(op);
  lock.DropSilentWaiters(0);
  const Heartbeat& holder = lock.state.holder;
  op.out.Add(lock.state.name, lock.token(), lock.waiters.size(),
             lock.held() ? holder.AgeAt(op.now()) : 0, holder.ttl_ms);
}

constexpr Rule kLockRules[] = {
    {"lock.acquire", "iiibis", Rule::kTakes, LockAcquire},
    {"lock.renew", "i", Rule::kTakes | Rule::kDrains, LockRenew},
    {"lock.release", "ii", Rule::kTakes | Rule::kDrains, LockRelease},
    {"lock.reap", "i", Rule::kWrites | Rule::kDrains, LockReap},
    {"lock.turn", "i", Rule::kTakesTurns, LockTurn, OperationKind::kGet, "lock"},
    {"lock.status", "", Rule::kReads, LockDescribe},
};

}  // namespace

absl::Span<const Rule> LockRules() { return kLockRules; }

}  // namespace vigil::engine
