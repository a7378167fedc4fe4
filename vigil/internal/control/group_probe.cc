#include "vigil/internal/control/group_probe.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sentinel/failover/rejoin.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {
namespace {

using replication::MemberView;

// The timeout of a ping. It allows for the DNS lookup, the TLS handshake and authentication.
constexpr absl::Duration kFirstAnswerWithin = absl::Seconds(2);
constexpr absl::Duration kBetweenProbes = absl::Milliseconds(100);
// The sender's name in a probe. It differs from this node's name, so that the probe does not affect
// the receivers' view of this node.
constexpr char kCaller[] = "_probe_";

}  // namespace

std::map<std::string, sentinel::Pong> PingAll(const std::set<std::string>& addresses,
                                              const std::string& group, const sentinel::Ping& ping,
                                              sentinel::Transport& transport, const Limit& limit) {
  std::map<std::string, std::shared_ptr<OneShot<sentinel::AskResult>>> results;
  for (const std::string& address : addresses) {
    const auto result = results[address] = std::make_shared<OneShot<sentinel::AskResult>>();
    transport.Ask(address, {.group = group, .from = kCaller, .body = ping}, kFirstAnswerWithin,
                  [result](sentinel::AskResult got) { result->Set(std::move(got)); });
  }
  std::map<std::string, sentinel::Pong> pongs;
  for (const auto& [address, result] : results) {
    if (!result->Await(limit) || !result->Get().answer.ok()) continue;
    if (const auto* pong = std::get_if<sentinel::Pong>(&*result->Get().answer))
      pongs[address] = *pong;
  }
  return pongs;
}

absl::Status AwaitQuorumWithoutSelf(const Options& options, sentinel::Transport& transport,
                                    const Limit& limit) {
  std::set<std::string> addresses(options.join.begin(), options.join.end());
  for (const MemberAddress& member : options.members) addresses.insert(member.address);
  const MonoTime began = SystemClock().Mono();
  bool answered = false;
  for (absl::Duration patience = kFirstAnswerWithin;;) {
    for (const std::string& seed : options.join) {
      for (const std::string& listed : transport.List(seed)) addresses.insert(listed);
    }
    addresses.erase(AddressOf(options, options.node_id));
    std::vector<MemberView> views;
    for (const auto& [address, pong] : PingAll(addresses, options.group, {}, transport, limit))
      views.push_back(pong.view);
    if (sentinel::HasQuorumWithout(options.node_id, views)) return absl::OkStatus();
    const size_t asked = addresses.size();
    for (const MemberView& view : views) {
      answered = true;
      patience = 2 * kFirstAnswerWithin + 2 * options.sentinel.down_after;
      for (const replication::Member& member : view.configuration.voters()) {
        if (member.name != options.node_id) addresses.insert(member.address);
      }
    }
    if (absl::Status s = limit.Check(); !s.ok()) return s;
    if (addresses.empty() || SystemClock().Mono() - began >= patience) break;
    if (addresses.size() == asked) OneShot<bool>().Await(Limit::In(kBetweenProbes, limit.stop));
  }
  return absl::UnavailableError(answered
                                    ? "its group has no master with a quorum of the other members"
                                    : "no other node of its group answers");
}

}  // namespace vigil
