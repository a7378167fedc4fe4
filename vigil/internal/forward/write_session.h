// What the group remembers of forwarded writes, so that each is applied once.
//
//   session (a node, since its start)   slot 0   slot 1   ...   slot 255
//                                       seq 17   seq 4
//                                         │
//   "once/" session slot  ──▶  17, its outcome     (an internal entry)
//
// A session belongs to one run of a node. It has at most one write in progress
// per slot, and numbers the writes of each slot. So one entry per slot is
// enough. A write with the sequence of the entry is the same write sent again.
// A lower sequence is a late copy of a write that its sender has given up. A
// higher one is a new write; its sender no longer needs the older entry. The
// entry is a dedup entry (engine/draft/dedup_entry.h), stored in the record of
// its write: the log, the disk, a full sync, a rewind and a failover keep both or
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

// How many writes of a node may be at the master at the same time: enough to
// fill a link. Their entries take some 25 KB per node, 1 MiB at most.
inline constexpr uint32_t kSessionSlots = 256;
// Six times kRetryFor: the rest is for wall clocks that differ or jump.
inline constexpr absl::Duration kSessionTtl = absl::Hours(1);
inline constexpr absl::Duration kRetryFor = absl::Minutes(10);
// Larger outcomes are not kept in the entry, except that of a pop. When its sender has
// that, it frees the entry by an empty write in the slot.
inline constexpr size_t kOutcomeBytesMax = 4 << 10;

struct SessionId {
  uint64_t high = 0;
  uint64_t low = 0;
  friend auto operator<=>(const SessionId&, const SessionId&) = default;
};

std::string SessionKey(const SessionId& session, uint32_t slot);

struct SessionEntry {
  // `done_again` keeps this many sequences, the latest ones: enough for as many
  // failovers in a row.
  static constexpr size_t kDoneAgainMax = 4;

  uint64_t sequence = 0;
  absl::Status verdict;  // the write's own status
  bool changed = true;   // false: the write found nothing to change
  bool kept = true;      // false: the outcome was too large to keep
  std::string outcome;   // its tuple
  // Sequences of the writes in this slot that were decided although an earlier
  // master may have decided them, too. If that master's copy is dropped, the
  // write is not lost.
  std::vector<uint64_t> done_again;
  bool popped = false;  // as in the outcome

  bool Decided(uint64_t which) const {
    return which == sequence ||
           std::find(done_again.begin(), done_again.end(), which) != done_again.end();
  }
};

// Leaves out the outcome if it is too large.
std::string EncodeSessionEntry(const SessionEntry& entry);
// kDataLoss: `bytes` is not an encoded entry.
absl::StatusOr<SessionEntry> DecodeSessionEntry(std::string_view bytes);

// SessionTable: the sessions that a master has heard from lately. It limits
// the slots that they use, and so the memory for their entries (write_session.h).
//
// A new master begins with an empty table: until the entries of older sessions
// have expired, there may be twice as many.
//
// Pure. Time: passed by the caller. Thread-compatible.
//
// A node or a client begins a new session at each start. This is room for a
// thousand busy ones in an hour, or for 256,000 runs of a program that makes one
// write at a time. The entries take some 25 MB, unless most outcomes are large
// (write_session.h).
inline constexpr size_t kUsedSlotsMax = 1000 * kSessionSlots;

class SessionTable {
 public:
  explicit SessionTable(size_t slots_max = kUsedSlotsMax) : slots_max_(slots_max) {}

  // Counts `slot` as used. Returns false if there is no room for it. A known session is refused
  // further slots only at twice the limit, and always keeps the slots that it has used.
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

  // It takes milliseconds in a full table, so not for each refusal.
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
  size_t slots_ = 0;  // of all sessions
  MonoTime next_expiry_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_WRITE_SESSION_H_
