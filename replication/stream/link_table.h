// LinkTable: the streams of one member: a Feeder to every replica, an AckSender to the master.
//
// A closed stream is destroyed only once its destructor would not block, so the replicator never
// waits for a peer.
//
// Thread-safety: Accept(), Acknowledged(), SendLogNow(), SendToQuorumNow(), SendLogTo(), feeds(),
// BeginBatch(), EndBatch() and Pace() may be called from any thread, the rest by the thread that runs the core.
// Lifetime: the arguments of the constructor must outlive it. The destructor closes everything and
// waits for the threads.
#ifndef VIGIL_REPLICATION_STREAM_LINK_TABLE_H_
#define VIGIL_REPLICATION_STREAM_LINK_TABLE_H_

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/protocol/options.h"
#include "replication/protocol/transport.h"
#include "replication/stream/ack_sender.h"
#include "replication/stream/feeder.h"
#include "replication/stream/links.h"

namespace vigil::replication {

class LinkTable final : public Links {
 public:
  // `handler` receives the messages of dialled streams. `marks` holds the watermarks that the
  // feeders send to the replicas.
  LinkTable(const Options& options, engine::Engine& engine, Transport& transport,
            LinkHandler& handler, const Clock& clock, const FeedMarks& marks)
      : engine_(engine),
        transport_(transport),
        handler_(handler),
        clock_(clock),
        marks_(marks),
        options_(options) {}

  // --- Links
  void Execute(Dial action) override;
  void Execute(SendAck action) override;
  void Execute(SendToMaster action) override;
  void Execute(Feed action) override;
  void Execute(FeedKeys action) override;
  void Execute(SendReadIndex action) override;
  void SendLogNow() override;
  void SendToVotersNow() override;
  void SetNonVoters(const std::vector<LinkId>& links) override;
  void SetOutOfSync(const std::vector<LinkId>& links) override;
  void SetQuick(const std::vector<LinkId>& quick) override;
  void Close(LinkId link) override;

  // Applies new timeouts. A stream that already waits for its Welcome keeps its deadline.
  void SetOptions(const Options& options);
  // Registers a stream that a replica opened, and returns its number.
  LinkId Accept(std::shared_ptr<Link> link);
  void Acknowledged(LinkId link, const ReplicaAck& ack);
  // True if this node is streaming to any replica.
  bool feeds() const { return !Feeders().empty(); }
  // Between these calls, Pace() sends nothing for up to kPaceMax. Batches may overlap.
  void BeginBatch() { ++batches_; }
  void EndBatch() { --batches_; }
  // Sends the replicas their batched records and heartbeats (Feeder::Pace). Non-voters are served
  // only every kPaceMax, because no quorum waits for them. But a non-voter that has just forwarded
  // a write or asked for a read index is served like a voter, because its caller may be waiting for
  // the commit index.
  //
  // Returns when to call again for the skipped replicas, or InfiniteFuture if none was skipped. A
  // heartbeat may be sent up to `early` ahead of time, which saves a wake-up.
  MonoTime Pace(absl::Duration heartbeat, absl::Duration early = {});
  // Sends the log immediately to the fastest replicas that complete a quorum. The other replicas
  // get it with the next Pace(), because on a machine with few cores each immediate send delays the
  // others.
  void SendToQuorumNow();
  // Sends the log at once to the replica with this `nonce`, which has forwarded a write and waits
  // for it (see Replicator::SendLogTo). `back_in` is the expected time until its next write. The
  // batching interval of Pace() temporarily grows to twice that, up to kPaceMax. Pace() then sends
  // that replica nothing between its writes, and sends the others fewer messages.
  bool SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge, absl::Duration back_in);
  // Call this when the transport has reported `link` as closed, and will make no more handler calls
  // for it.
  void OnClosed(LinkId link);
  // Calls AckSender::KeepAlive() if `link` leads to a master.
  void KeepAlive(LinkId link, absl::Duration patience);
  // Frees the streams that have ended. Also closes accepted streams that have not been sent a
  // Welcome within Options::first_message_timeout().
  void Reap();
  void CloseAll();

 private:
  struct Inbound {
    std::shared_ptr<Link> link;
    MonoTime welcome_by;
    // Shared with the threads that are sending on it.
    std::shared_ptr<Feeder> feeder;
    uint64_t nonce = 0;               // The replica's Hello::nonce.
    MonoTime waits_until{INT64_MIN};  // Until then, Pace() treats a non-voter like a voter.
  };
  using FeederList = absl::InlinedVector<std::shared_ptr<Feeder>, kMembersMax>;

  std::shared_ptr<Feeder> FeederOf(LinkId link);
  // Returns all feeders. If `quick` is true, returns only the feeders selected by SetQuick(), or
  // those of all voters if none is selected.
  FeederList Feeders(bool quick = false) const;

  engine::Engine& engine_;
  Transport& transport_;
  LinkHandler& handler_;
  const Clock& clock_;
  const FeedMarks& marks_;

  // The dialled streams. A closed stream stays here until the transport reports its end. Destroying
  // it earlier could deadlock: the destructor waits for a running handler call, which may be
  // waiting for room in the inbox.
  std::map<LinkId, std::unique_ptr<AckSender>> outbound_;
  std::vector<std::unique_ptr<AckSender>> ending_senders_;
  std::vector<std::shared_ptr<Feeder>> ending_feeders_;

  std::atomic<int> batches_{0};

  mutable Mutex mu_;
  Options options_ ABSL_GUARDED_BY(mu_);
  std::map<LinkId, Inbound> inbound_ ABSL_GUARDED_BY(mu_);
  std::vector<LinkId> quick_ ABSL_GUARDED_BY(mu_);
  absl::Duration slow_pace_ ABSL_GUARDED_BY(mu_);
  MonoTime slow_until_ ABSL_GUARDED_BY(mu_);
  MonoTime non_voters_due_ ABSL_GUARDED_BY(mu_){INT64_MIN};
  // Since when batches have kept Pace() from sending.
  MonoTime deferred_since_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
  LinkId accepted_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_LINK_TABLE_H_
