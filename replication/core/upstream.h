// Upstream: a replica's connection to the source of its log: whom to dial, when
// to dial again, and when to give up a silent stream.
//
// The source is the master. A read replica may be chained to another replica
// instead (Options::replicate_from). If that one cannot serve it, it falls back
// to the master, and tries the replica again after a back-off.
//
// Pure; the jitter is seeded. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_UPSTREAM_H_
#define VIGIL_REPLICATION_CORE_UPSTREAM_H_

#include <cstdint>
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

  // {}: follows nobody. REQUIRES: there is no link.
  void SetMaster(const ReplicaOfRequest& master);

  // Whether another replica is configured as the source, and may be tried now.
  bool MayChain(MonoTime now) const;

  // Dials the other replica if `hello.chained`, and else the master.
  void Connect(Hello hello, MonoTime now, Actions& actions);

  // Closes the link, if there is one.
  void Close(std::string_view why, Actions& actions);

  // The link has failed: sets the time of the next attempt.
  void BackOff(MonoTime now);

  bool RedialIsDue(MonoTime now) const { return now >= redial_at_; }
  // This node has a stream, or a new data set.
  void ResetBackOff() { back_off_ = options_.redial_min; }
  // The other replica serves this node.
  void ResetChainBackOff() { chain_back_off_ = kChainBackOffMin; }

  void OnHeard(MonoTime now) { heard_ = now; }
  MonoTime heard() const { return heard_; }
  // Whether the source has been silent for too long. `welcomed`: it has
  // answered the Hello.
  bool IsSilent(bool welcomed, MonoTime now) const;

  // On a slow network one message of a backlog can take longer than
  // link_timeout, and would be requested again for ever. So the timeout doubles
  // each time it expires, until this node has caught up.
  void ExtendTimeout();

  void ResetTimeout() { timeout_ = options_.link_timeout; }

  const ReplicaOfRequest& master() const { return master_; }
  LinkId link() const { return link_; }  // 0: none
  // The last node dialled was the other replica.
  bool chained() const { return chained_; }
  // The source, for the log.
  std::string Describe() const;

 private:
  const std::string& relay() const;

  // Each attempt to chain interrupts the stream from the master.
  static constexpr absl::Duration kChainBackOffMin = absl::Seconds(1);
  static constexpr absl::Duration kChainBackOffMax = absl::Minutes(1);
  // In link timeouts. By default enough for a message at 130 kbit/s.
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
  bool chained_ = false;
  MonoTime chain_at_;  // not before this time
  absl::Duration chain_back_off_ = kChainBackOffMin;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_UPSTREAM_H_
