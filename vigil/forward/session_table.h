// SessionTable: the sessions that a master has heard from lately. It limits
// their number, and so the memory for their entries (write_session.h).
//
// A new master begins with an empty table: until the entries of older sessions
// have expired, there may be twice as many.
//
// Pure. Time: passed by the caller. Thread-compatible.
#ifndef VIGIL_FORWARD_SESSION_TABLE_H_
#define VIGIL_FORWARD_SESSION_TABLE_H_

#include <cstddef>
#include <map>

#include "engine/base/clock.h"
#include "vigil/forward/write_session.h"

namespace vigil {

// A node begins a new session at each start, and a group does not normally see
// a thousand starts in an hour. The entries take some 25 MB, unless most
// outcomes are large (write_session.h).
inline constexpr size_t kSessionsMax = 1000;

class SessionTable {
 public:
  explicit SessionTable(size_t max = kSessionsMax) : max_(max) {}

  // Returns false if there are too many other sessions.
  bool Register(const SessionId& session, MonoTime now) {
    const auto known = heard_.find(session);
    if (known != heard_.end()) {
      known->second = now;
      return true;
    }
    if (heard_.size() >= max_) {
      std::erase_if(heard_, [now](const auto& each) {
        return now - each.second > kSessionTtl;
      });
      if (heard_.size() >= max_) return false;
    }
    heard_.emplace(session, now);
    return true;
  }
  size_t size() const { return heard_.size(); }

 private:
  const size_t max_;
  std::map<SessionId, MonoTime> heard_;
};

}  // namespace vigil

#endif  // VIGIL_FORWARD_SESSION_TABLE_H_
