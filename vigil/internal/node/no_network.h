// NoNetwork: the transports of a private store, through which nobody can be
// reached. Thread-safe.
#ifndef VIGIL_INTERNAL_NODE_NO_NETWORK_H_
#define VIGIL_INTERNAL_NODE_NO_NETWORK_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "replication/protocol/transport.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil {

class NoNetwork final : public replication::Transport, public ForwardTransport {
 public:
  std::unique_ptr<replication::Link> Dial(
      const std::string&, replication::LinkId link,
      replication::LinkHandler& handler) override {
    handler.OnClosed(link, kWhy);
    return std::make_unique<ClosedLink>();
  }

  void Call(const std::string&, const ForwardRequest&,
            Answered answered) override {
    answered(absl::UnavailableError(kWhy));
  }
  void KeepOnly(const std::string&) override {}
  void Close() override {}

 private:
  static constexpr char kWhy[] = "a private store has no network";

  struct ClosedLink final : replication::Link {
    bool Send(replication::Message) override { return false; }
    bool HasRoom() override { return true; }
    void Close() override {}
  };
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NO_NETWORK_H_
