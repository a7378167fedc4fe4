#include "vigil/server/sentinel_port/group_link.h"

#include <tuple>

#include "vigil/internal/hooks.h"

namespace vigil::redis {

std::shared_ptr<Witness> GroupLink::witness() {
  const MutexLock lock(mutex_);
  return witness_;
}

std::shared_ptr<Client> GroupLink::client() {
  const MutexLock lock(mutex_);
  return client_;
}

// Both setters swap the old object into `next`, so that it is destroyed after the lock is released.
// Its destructor waits for its callbacks.
void GroupLink::SetWitness(std::shared_ptr<Witness> next) {
  const MutexLock lock(mutex_);
  witness_.swap(next);
}

void GroupLink::SetClient(std::shared_ptr<Client> next) {
  const MutexLock lock(mutex_);
  client_.swap(next);
}

void GroupLink::Reset() {
  SetClient(nullptr);
  SetWitness(nullptr);
}

absl::Status GroupLink::UpdateWitness(const WitnessOptions& options, absl::Duration outage) {
  const auto changeable = [](const WitnessOptions& of) {
    return std::tie(of.addresses, of.quorum, of.down_after, of.failover_timeout, of.secret);
  };
  if (options.group != witness_options_.group) Reset();
  if (const std::shared_ptr<Witness> running = witness())
    return changeable(options) == changeable(witness_options_) ? absl::OkStatus()
                                                               : running->SetOptions(options);
  auto started = StartWitnessOn(runtime_, options, outage);
  if (!started.ok()) return started.status();
  SetWitness(*std::move(started));
  return absl::OkStatus();
}

absl::Status GroupLink::Update(WitnessOptions options, const std::vector<std::string>& nodes,
                               absl::Duration outage) {
  options.on_report = listener_.on_report;
  if (absl::Status s = UpdateWitness(options, outage); !s.ok()) return s;
  witness_options_ = options;
  if (nodes.empty() ||
      (client() && nodes == client_options_.addresses && options.secret == client_options_.secret))
    return absl::OkStatus();

  client_options_ = {.addresses = nodes,
                     .group = options.group,
                     .secret = options.secret,
                     .tls = options.tls,
                     .default_timeout = absl::Seconds(1)};
  client_options_.on_topology = [this](const Topology& topology) {
    if (const std::shared_ptr<Witness> running = witness()) Hooks(*running).Refresh();
    listener_.on_topology(topology);
  };
  client_options_.on_event = [this](const std::string&, const Event& event) {
    listener_.on_event(event);
  };
  SetClient(nullptr);  // Drop the old client first, or each event would be reported twice.
  auto made = ConnectOn(runtime_, client_options_, absl::ZeroDuration());
  if (!made.ok()) return made.status();
  SetClient(*std::move(made));
  return absl::OkStatus();
}

}  // namespace vigil::redis
