// LinkTable: the streams of one member: a Feeder to every replica, an AckSender
// to the master.
//
// A closed stream is destroyed only when that takes no time, so the replicator
// never waits for a peer.
//
// Thread-safety: Accept(), Acknowledged(), SendLogNow(), SendToQuorumNow(), SendLogTo(),
// feeds() and Pace() may be called from any thread, the rest by the thread that
// runs the core.
// Lifetime: the arguments of the constructor must outlive it. The destructor
// closes everything and waits for the threads.
#ifndef VIGIL_REPLICATION_STREAM_LINK_TABLE_H_
#define VIGIL_REPLICATION_STREAM_LINK_TABLE_H_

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
  // `handler` receives the messages of dialled streams. `marks` is what feeders
  // tell the replicas.
  LinkTable(const Options& options, engine::Engine& engine, Transport& transport,
            LinkHandler& handler, const Clock& clock, const FeedMarks& marks)
      : options_(options),
        engine_(engine),
        transport_(transport),
        handler_(handler),
        clock_(clock),
        marks_(marks) {}

  // --- Links
  void Execute(Dial action) override;
  void Execute(SendAck action) override;
  void Execute(SendToMaster action) override;
  void Execute(Feed action) override;
  void Execute(FeedKeys action) override;
  void Execute(TellRead action) override;
  void SendLogNow() override;
  void SendToVotersNow() override;
  void SetNonVoters(const std::vector<LinkId>& links) override;
  void SetQuick(const std::vector<LinkId>& quick) override;
  void Close(LinkId link) override;

  // Registers a stream that a replica opened, and returns its number.
  LinkId Accept(std::shared_ptr<Link> link);
  void Acknowledged(LinkId link, const ReplicaAck& ack);
  // Whether any replica is fed.
  bool feeds() { return !Feeders().empty(); }
  // Feeder::Pace for each of them. Those without a vote are paced together, every kPaceMax, unless
  // they have waited for an answer just now: then they may wait for its commit next.
  // Returns when to call it again for those that it has left out; InfiniteFuture: none.
  // A heartbeat may go `early`, and so needs no wake-up of its own.
  MonoTime Pace(absl::Duration heartbeat, absl::Duration early = {});
  // A caller waits for a quorum. On a few cores, each replica that gets a
  // record at once delays the others. So only the quickest ones get it at once,
  // and the rest within a millisecond, like records that nobody waits for.
  void SendToQuorumNow();
  // As Replicator::SendLogTo. While a replica comes back for more, the pace is two of its round
  // trips. So that replica needs no paced message, and the others get fewer than it does.
  bool SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge, absl::Duration back_in);
  // The transport has reported that `link` is closed: it no longer calls the
  // handler for it.
  void OnClosed(LinkId link);
  // AckSender::KeepAlive(), if `link` is one to a master.
  void KeepAlive(LinkId link, absl::Duration patience);
  // Frees the streams that have ended. Closes accepted ones that are not welcome
  // after as long as a replica would wait for its answer.
  void Reap();
  void CloseAll();

 private:
  struct Inbound {
    std::shared_ptr<Link> link;
    MonoTime welcome_by;
    // Shared with the threads that are sending on it.
    std::shared_ptr<Feeder> feeder;
    uint64_t nonce = 0;               // of the replica that is fed
    MonoTime waits_until{INT64_MIN};  // see Pace()
  };
  using FeederList = absl::InlinedVector<std::shared_ptr<Feeder>, kMembersMax>;

  std::shared_ptr<Feeder> FeederOf(LinkId link);
  // `quick`: only those of SetQuick(), or the voters if it has named none.
  FeederList Feeders(bool quick = false);

  const Options options_;
  engine::Engine& engine_;
  Transport& transport_;
  LinkHandler& handler_;
  const Clock& clock_;
  const FeedMarks& marks_;

  // Also those that are closed, until the transport has reported it. They must not
  // be destroyed before: the destructor waits for a running handler call, which
  // may wait for room in the inbox.
  std::map<LinkId, std::unique_ptr<AckSender>> outbound_;
  std::vector<std::unique_ptr<AckSender>> ending_senders_;
  std::vector<std::shared_ptr<Feeder>> ending_feeders_;

  Mutex mu_;
  std::map<LinkId, Inbound> inbound_ ABSL_GUARDED_BY(mu_);
  std::vector<LinkId> quick_ ABSL_GUARDED_BY(mu_);
  absl::Duration slow_pace_ ABSL_GUARDED_BY(mu_);
  MonoTime slow_until_ ABSL_GUARDED_BY(mu_);
  MonoTime non_voters_due_ ABSL_GUARDED_BY(mu_){INT64_MIN};
  LinkId accepted_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STREAM_LINK_TABLE_H_
