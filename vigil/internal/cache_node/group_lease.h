// GroupLease and FoundingWait: the two timers that keep a fleet from having two groups.
//
// An address that does not answer may hide a group. So a majority of the listed addresses founds a
// group without the others only after a wait. During that wait, a hidden group sees that most
// listed addresses are strangers, and cannot renew its lease. The lease ends before the wait:
//
//   founders   a majority without a group ├────────────── 2 min ──────────────┤ founds
//   old group  renews by an old list      ├── 30 s ──┼───── 1 min ─────┤ starts over
//
// The minute between lease and wait allows for a name server that lags on each side.
//
// An address that refuses connections usually belongs to a pod that is still starting, and many
// such pods must not empty a healthy cache. But a living node behind a dead proxy refuses, too. So
// refusing addresses have a second, longer lease, and a wait to match. Behind a proxy, such an
// address accepts each connection and closes it, and counts in the same way.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_GROUP_LEASE_H_
#define VIGIL_INTERNAL_CACHE_NODE_GROUP_LEASE_H_

#include <algorithm>
#include <cstddef>
#include <optional>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil {

// How old the answers of a name server may be.
inline constexpr absl::Duration kNameLagMax = absl::Seconds(30);

// The lease belongs to the group. Only the master renews it, and the other nodes copy it from their
// peers. So neither a new member nor a new master extends the life of an outnumbered group.
struct GroupLease {
  static constexpr absl::Duration kShort = absl::Minutes(1);
  // This is Kubernetes' default for the time after which a deploy counts as failed.
  static constexpr absl::Duration kLong = absl::Minutes(10);

  static GroupLease From(MonoTime start) { return {start + kShort, start + kLong}; }

  MonoTime end() const { return std::min(short_end, long_end); }
  void Extend(const GroupLease& other) {
    short_end = std::max(short_end, other.short_end);
    long_end = std::max(long_end, other.long_end);
  }

  MonoTime short_end = {};
  MonoTime long_end = {};  // For this lease, refusing addresses count as strangers, too.
};

// Limits the renewals of one master. A replica that lives only briefly can give the master a few good
// surveys, although the founders' name server never lists that replica, so that their wait goes on.
// Surveys therefore renew a lease in full only after they have been good for kNameLagMax, when every
// name server has caught up. Until then they extend it by kNameLagMax in all, which is the time that
// the founders' wait has to spare. A new master does not know the earlier surveys, so it begins so.
class LeaseProbation {
 public:
  // `inherited` is the lease that the node has when it becomes master.
  explicit LeaseProbation(const GroupLease& inherited)
      : short_{inherited.short_end + kNameLagMax}, long_{inherited.long_end + kNameLagMax} {}

  // Returns the part of `offered` that is safe. `offered` is PeerSurvey::Renewal() of the survey that
  // began at `began`. Call this after each survey.
  GroupLease Admit(const GroupLease& offered, MonoTime began) {
    return {short_.Admit(offered.short_end, began), long_.Admit(offered.long_end, began)};
  }

 private:
  struct Term {
    MonoTime Admit(MonoTime offered, MonoTime began) {
      const bool is_good = offered > began;
      good_since = is_good ? std::min(good_since, began) : MonoTime::InfiniteFuture();
      if (is_good && began - good_since >= kNameLagMax) limit = offered + kNameLagMax;
      return std::min(offered, limit);
    }

    MonoTime limit;
    MonoTime good_since = MonoTime::InfiniteFuture();
  };

  Term short_;
  Term long_;
};

// Measures how long a majority of the listed addresses has been without a group.
class FoundingWait {
 public:
  // Each wait exceeds its lease by twice kNameLagMax.
  static constexpr absl::Duration kShort = absl::Minutes(2);
  static constexpr absl::Duration kLong = absl::Minutes(11);
  // One lost survey must not restart the wait. A node that joins a group stays there for at least
  // this long, so a shorter gap between two surveys cannot hide that the majority has ended.
  static constexpr absl::Duration kGapMax = absl::Seconds(10);

  // Call this after each survey that has found such a majority among `listed` addresses.
  void OnMajority(size_t listed, bool has_refusal, MonoTime now) {
    listed_ = listed;
    if (!seen_at_ || now - *seen_at_ >= kGapMax) long_end_ = now + kLong;
    if (!seen_at_ || now - *seen_at_ >= kGapMax || has_refusal) short_end_ = now + kShort;
    has_refusal_ = has_refusal;
    seen_at_ = now;
  }
  // Call this after each other complete survey. If a member of the majority refuses connections or
  // is no longer listed, a hidden group renews its lease, however short the gap is.
  void OnNoMajority(size_t listed, bool has_refusal, MonoTime now) {
    if (has_refusal) short_end_ = now + kShort;
    if (listed < listed_) seen_at_.reset();
  }

  // Returns the time until the majority may found a group, if nothing changes. Without a call of
  // OnMajority() at `now`, the whole wait lies ahead.
  absl::Duration TimeLeft(MonoTime now) const {
    if (seen_at_ != now) return kShort;
    const MonoTime end = has_refusal_ ? long_end_ : std::min(short_end_, long_end_);
    return std::max(end - now, absl::ZeroDuration());
  }

 private:
  std::optional<MonoTime> seen_at_;
  size_t listed_ = 0;
  bool has_refusal_ = false;
  MonoTime short_end_;
  MonoTime long_end_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_GROUP_LEASE_H_
