// SessionTable: the sessions that a master has heard from lately. It limits
// the slots that they use, and so the memory for their entries (write_session.h).
//
// A new master begins with an empty table: until the entries of older sessions
// have expired, there may be twice as many.
//
// Pure. Time: passed by the caller. Thread-compatible.
#ifndef VIGIL_INTERNAL_FORWARD_SESSION_TABLE_H_
#define VIGIL_INTERNAL_FORWARD_SESSION_TABLE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "engine/base/clock.h"
#include "vigil/internal/forward/write_session.h"

namespace vigil {

// A node or a client begins a new session at each start. This is room for a
// thousand busy ones in an hour, or for 256,000 runs of a program that makes one
// write at a time. The entries take some 25 MB, unless most outcomes are large
// (write_session.h).
inline constexpr size_t kUsedSlotsMax = 1000 * kSessionSlots;

class SessionTable {
 public:
  explicit SessionTable(size_t slots_max = kUsedSlotsMax)
      : slots_max_(slots_max) {}

  // Returns false if the session is new, and the others use too many slots. A
  // session that is known is never refused. It takes its lowest slots first.
  bool Register(const SessionId& session, uint32_t slot, MonoTime now) {
    if (!sessions_.contains(session)) {
      if (slots_ >= slots_max_) Expire(now);
      if (slots_ >= slots_max_) return false;
    }
    Session& known = sessions_[session];
    const uint32_t slots = std::max(known.slots, slot + 1);
    slots_ += slots - known.slots;
    known = {now, slots};
    return true;
  }
  size_t size() const { return sessions_.size(); }

 private:
  struct Session {
    MonoTime heard;
    uint32_t slots = 0;
  };

  // It takes milliseconds in a full table, so not for each refusal.
  void Expire(MonoTime now) {
    if (now < next_expiry_) return;
    next_expiry_ = now + absl::Seconds(1);
    std::erase_if(sessions_, [&](const auto& each) {
      const bool expired = now - each.second.heard > kSessionTtl;
      if (expired) slots_ -= each.second.slots;
      return expired;
    });
  }

  const size_t slots_max_;
  std::map<SessionId, Session> sessions_;
  size_t slots_ = 0;  // of all sessions
  MonoTime next_expiry_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_SESSION_TABLE_H_
