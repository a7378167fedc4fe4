// Write sessions: the state that the group keeps so that each forwarded write is applied only once.
//
//   session (a node, since its start)   slot 0   slot 1   ...   slot 255
//                                       seq 17   seq 4
//                                         │
//   "once/" session slot  ──▶  17, its outcome     (an internal entry)
//
// A session belongs to one run of a node or client. A session has at most one write in progress per
// slot, and gives the writes of each slot increasing sequence numbers. One entry per slot is
// therefore enough. The master compares the sequence number of a write with the slot's entry:
//
// - If it is equal, the same write was sent again.
// - If it is lower, this is a late copy of a write that the sender has given up.
// - If it is higher, the write is new, and the sender no longer needs the old entry.
//
// The entry is a dedup entry (engine/draft/dedup_entry.h), which is stored in the same record as
// its write. The log, the disk, a full sync, a rewind and a failover therefore keep both or
// neither.
//
// An entry lives for kSessionTtl after its write, by the master's wall clock.
// No node sends a write again after kRetryFor.
//
// Pure.
#ifndef VIGIL_INTERNAL_FORWARD_WRITE_SESSION_H_
#define VIGIL_INTERNAL_FORWARD_WRITE_SESSION_H_

#include <algorithm>
#include <bitset>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil {

// The number of writes that one sender may have in flight. This is enough to saturate a network
// link. The entries of one session take about 25 KB, and at most 1 MiB.
inline constexpr uint32_t kSessionSlots = 256;
// kSessionTtl is six times kRetryFor. The margin allows for wall clocks that differ or jump.
inline constexpr absl::Duration kSessionTtl = absl::Hours(1);
inline constexpr absl::Duration kRetryFor = absl::Minutes(10);
// A larger outcome is not stored in the entry, unless it is the outcome of a pop. Once the sender
// has received a large popped outcome, it frees the entry by sending an empty write in the same
// slot.
inline constexpr size_t kOutcomeBytesMax = 4 << 10;

struct SessionId {
  uint64_t high = 0;
  uint64_t low = 0;
  friend auto operator<=>(const SessionId&, const SessionId&) = default;
};

// Identifies a write within its session.
struct WriteId {
  uint32_t slot = 0;
  uint64_t sequence = 0;  // 0 while the write waits for a slot.
  friend bool operator==(const WriteId&, const WriteId&) = default;
};

std::string SessionKey(const SessionId& session, uint32_t slot);

struct SessionEntry {
  // `done_again` keeps this many of the most recent sequence numbers, which covers the same number
  // of consecutive failovers.
  static constexpr size_t kDoneAgainMax = 4;

  uint64_t sequence = 0;
  absl::Status result_status;  // The status that the write returned.
  bool changed = true;         // False if the write found nothing to change.
  bool kept = true;            // False if the outcome was too large to store.
  std::string outcome;         // The write's Outcome::tuple.
  // The sequence numbers of recent writes in this slot that were resent and then executed, although
  // an earlier master may have executed them too. When that master rolls back its log after a
  // failover, it uses this list to avoid reporting such a write as lost.
  std::vector<uint64_t> done_again;
  bool popped = false;  // True if `outcome` holds popped elements (Outcome::popped).

  bool Decided(uint64_t which) const {
    return which == sequence ||
           std::find(done_again.begin(), done_again.end(), which) != done_again.end();
  }
};

// Leaves out the outcome if it is too large.
std::string EncodeSessionEntry(const SessionEntry& entry);
// Returns kDataLoss if `bytes` is not an encoded entry.
absl::StatusOr<SessionEntry> DecodeSessionEntry(std::string_view bytes);

// SessionTable: the sessions that a master has heard from recently. The table limits the total
// number of slots in use, and thus the memory for their entries.
//
// A new master begins with an empty table. Until the entries of older sessions have expired, there
// may be twice as many entries as the limit allows.
//
// Pure. Time: passed by the caller. Thread-compatible.
//
// A node or a client begins a new session at each start. kUsedSlotsMax allows a thousand busy
// sessions per hour, or 256,000 runs of a program that makes one write at a time. The entries then
// take about 25 MB, unless most outcomes are large.
inline constexpr size_t kUsedSlotsMax = 1000 * kSessionSlots;

class SessionTable {
 public:
  explicit SessionTable(size_t slots_max = kUsedSlotsMax) : slots_max_(slots_max) {}

  // Counts `slot` as used. Returns false if there is no room for it. A new session is refused once
  // the table has reached its limit. A known session may add slots until the table reaches twice
  // the limit, and may always reuse the slots that it already has.
  // REQUIRES: slot < kSessionSlots.
  bool Register(const SessionId& session, uint32_t slot, MonoTime now) {
    if (slots_ >= slots_max_) Expire(now);
    if (slots_ >= slots_max_ && !sessions_.contains(session)) return false;
    Session& known = sessions_[session];
    if (!known.slots[slot]) {
      if (slots_ >= 2 * slots_max_) return false;
      known.slots[slot] = true;
      ++slots_;
    }
    known.heard = now;
    return true;
  }

  size_t size() const { return sessions_.size(); }

 private:
  struct Session {
    MonoTime heard;
    std::bitset<kSessionSlots> slots;
  };

  // Removes expired sessions. Runs at most once a second, because scanning a full table takes
  // milliseconds.
  void Expire(MonoTime now) {
    if (now < next_expiry_) return;
    next_expiry_ = now + absl::Seconds(1);
    std::erase_if(sessions_, [&](const auto& each) {
      const bool expired = now - each.second.heard > kSessionTtl;
      if (expired) slots_ -= each.second.slots.count();
      return expired;
    });
  }

  const size_t slots_max_;
  std::map<SessionId, Session> sessions_;
  size_t slots_ = 0;  // The number of slots that all sessions use together.
  MonoTime next_expiry_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_WRITE_SESSION_H_
