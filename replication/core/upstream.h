// Upstream: a replica's connection to the source of its log. It decides which node to dial, when to
// dial again, and when a stream has timed out.
//
// The source is normally the master. A read replica may be chained to another replica instead
// (Options::replicate_from), called the relay. If the relay fails, the read replica falls back to
// the master, and retries the relay after a back-off.
//
// Pure; the jitter is seeded. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_UPSTREAM_H_
#define VIGIL_REPLICATION_CORE_UPSTREAM_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/action.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

class Upstream {
 public:
  // `options` must outlive this object.
  Upstream(const Options& options, uint64_t seed) : options_(options), random_(seed) {}

  // Sets the master to follow, or none if `master` is empty. REQUIRES: there is no link.
  void SetMaster(const ReplicaOfRequest& master);

  // Whether another replica is configured as the source, and may be tried now.
  bool MayChain(MonoTime now) const;

  // Dials the relay if `hello.chained` is true, and otherwise the master.
  void Connect(Hello hello, MonoTime now, Actions& actions);

  // Closes the link, if there is one.
  void Close(std::string_view why, Actions& actions);

  // Schedules the next connection attempt after the link has failed.
  void BackOff(MonoTime now);

  // Call this when a node without a vote begins a full sync. If its link is too slow for the log,
  // each full sync is soon followed by the next. The node then dials less and less often.
  void OnFullSync(MonoTime now);

  bool RedialIsDue(MonoTime now) const { return now >= redial_at_; }
  // Call this when streaming begins or a resync completes.
  void ResetBackOff() { back_off_ = options_.redial_min; }
  // Call this when streaming from the relay begins.
  void ResetChainBackOff() { chain_back_off_ = kChainBackOffMin; }

  void OnHeard(MonoTime now) { heard_ = now; }
  MonoTime heard() const { return heard_; }
  // True if the source has timed out. `welcomed` is true if the source has answered the Hello.
  bool IsSilent(bool welcomed, MonoTime now) const;

  // ExtendTimeout doubles the timeout of the stream from the master. Call it each time the timeout
  // expires, and ResetTimeout once this node has caught up. On a slow network one message can take
  // longer than link_timeout, and would otherwise be requested again for ever.
  void ExtendTimeout();

  void ResetTimeout() { timeout_ = options_.link_timeout; }

  const ReplicaOfRequest& master() const { return master_; }
  LinkId link() const { return link_; }  // Returns 0 if there is no link.
  // True if the node dialled last was the relay.
  bool chained() const { return chained_; }
  // Describes the source for log messages.
  std::string Describe() const;

 private:
  const std::string& relay() const;

  // These back-offs are long, because each attempt to use the relay interrupts the stream from the
  // master.
  static constexpr absl::Duration kChainBackOffMin = absl::Seconds(1);
  static constexpr absl::Duration kChainBackOffMax = absl::Minutes(1);
  // The maximum timeout, as a multiple of link_timeout. With the default options it suffices for
  // one message at 130 kbit/s.
  static constexpr int kTimeoutFactorMax = 16;

  const Options& options_;
  Random random_;
  ReplicaOfRequest master_;
  LinkId link_ = 0;
  uint64_t links_dialled_ = 0;
  MonoTime heard_;
  absl::Duration timeout_ = options_.link_timeout;
  MonoTime redial_at_;
  absl::Duration back_off_ = options_.redial_min;
  // When the last full sync from this master began.
  std::optional<MonoTime> full_sync_at_;
  absl::Duration full_sync_back_off_;  // No redial comes sooner after `full_sync_at_`.
  bool chained_ = false;
  MonoTime chain_at_;  // The earliest time to try the relay again.
  absl::Duration chain_back_off_ = kChainBackOffMin;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_UPSTREAM_H_
