// Witness: a sentinel without data and without a port. It pings the members of a group, and
// tells each in those pings whom it sees down. In a group of two that replaces the vote
// of the member that is down (protocol.md, "Witnesses").
//
// It never leads, and remembers nothing over a restart. No quorum write depends on what it says.
//
// Pure. Time: an argument of Step; the caller steps at wake() at the latest.
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_WITNESS_WITNESS_H_
#define VIGIL_SENTINEL_WITNESS_WITNESS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/clock.h"
#include "sentinel/detection/failure_detector.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/step.h"

namespace vigil::sentinel {

class Witness {
 public:
  // Of `options` it uses group, name, id, join, down_after and fast_fail. Options::quorum is
  // how many witnesses must agree.
  Witness(const Options& options, MonoTime now);

  // Takes TimePassed, and the outcomes of its pings.
  std::vector<Ask> Step(const Event& event, MonoTime now);
  MonoTime wake() const { return due_; }

  // Why no node answers; empty: one does.
  std::string Trouble(MonoTime now) const;

 private:
  struct Peer {
    FailureDetector detector;
    MonoTime current_at;  // when it last was master, or followed one
    std::optional<replication::MemberView> view = {};
    uint64_t answered = 0;  // the newest round
    std::string failure = "no answer yet";

    bool IsUp(MonoTime now) const { return view && !detector.Down(now); }
  };

  void OnPong(Peer& peer, uint64_t round, const Pong& pong, MonoTime now);
  void OnFailure(Peer& peer, const AskFailed& failed, MonoTime now);
  void FollowMembers(MonoTime now);
  std::vector<std::string> Down(MonoTime now) const;
  std::vector<Ask> PingAll(MonoTime now);

  const Options options_;
  std::map<std::string, Peer> peers_;  // by address
  std::vector<std::string> told_down_;
  uint64_t round_ = 0;
  uint64_t epoch_ = 0;  // the highest number that it has seen
  MonoTime master_seen_at_;
  MonoTime due_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_WITNESS_H_
