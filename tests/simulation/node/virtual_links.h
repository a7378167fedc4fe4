// VirtualLinks: the port Links on virtual streams. It stands for LinkTable and its feeders; what a
// feed sends is decided by the product's FeedSource.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_VIRTUAL_LINKS_H_
#define VIGIL_TESTS_SIMULATION_NODE_VIRTUAL_LINKS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/engine.h"
#include "replication/protocol/options.h"
#include "replication/stream/feed_source.h"
#include "replication/stream/links.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/world/streams.h"

namespace vigil::simulation {

class VirtualLinks final : public replication::Links {
 public:
  struct Surroundings {
    Streams& streams;
    StreamEnd& end;  // this process
    Host& host;
    engine::Engine& engine;
    const Clock& clock;
    std::function<int(const std::string&)> machine_at;
  };
  VirtualLinks(Surroundings surroundings, const replication::Options& options);
  ~VirtualLinks() override;

  // --- Links
  void Execute(replication::Dial action) override;
  void Execute(replication::SendAck action) override;
  void Execute(replication::SendToMaster action) override;
  void Execute(replication::Feed action) override;
  void Execute(replication::FeedKeys action) override;
  void Execute(replication::SendReadIndex action) override;
  void SendLogNow() override;
  void SendToVotersNow() override;
  void SetNonVoters(const std::vector<LinkId>& links) override { non_voters_ = links; }
  void SetOutOfSync(const std::vector<LinkId>& links) override;
  void SetQuick(const std::vector<LinkId>&) override {}
  void Close(LinkId link) override;

  // Sends the new records at once, unless they are held.
  void Pace();
  // As Replicator::SendLogTo.
  bool SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge);
  // Lets the feed of `link` send soon, while its stream has room.
  void Wake(LinkId link);
  replication::FeedMarks& marks() { return marks_; }

 private:
  class Feeder;
  Feeder* Find(LinkId link);
  bool Votes(LinkId link) const;
  void Pump(LinkId link);

  const Surroundings in_;
  const replication::Options options_;
  replication::FeedMarks marks_;
  std::vector<LinkId> non_voters_;
  std::map<LinkId, std::unique_ptr<Feeder>> feeders_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_VIRTUAL_LINKS_H_
