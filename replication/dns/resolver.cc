#include "replication/dns/resolver.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "engine/concurrency/thread.h"
#include "replication/dns/address.h"

namespace vigil::replication {
namespace {

void LookUpOnAThread(const std::string& address, Resolver::Found found) {
  auto started = Thread::Start("vigil-dns", [address, found] { found(LookUpEndpoints(address)); });
  if (!started.ok()) return found(started.status());
  started->Detach();
}

}  // namespace

// The cached state of one address. A look-up in progress shares ownership of it.
struct Resolver::Host {
  explicit Host(std::vector<std::string> literal)
      : needs_dns(literal.empty()),
        endpoints(std::move(literal)),
        in_use(endpoints.empty() ? "" : endpoints.front()) {}

  bool BeginLookUp(MonoTime now) {
    MutexLock lock(mu);
    if (!needs_dns || asking || (asked_at && now - *asked_at < kLookUpPeriod)) return false;
    asking = true;
    asked_at = now;
    return true;
  }

  void EndLookUp(absl::StatusOr<std::vector<std::string>> found) {
    MutexLock lock(mu);
    asking = false;
    last_look_up = found.status();
    if (!found.ok()) return;
    endpoints = *std::move(found);
    if (std::ranges::find(endpoints, in_use) != endpoints.end()) return;
    in_use = endpoints.front();
    answered_at.reset();
  }

  void MoveOnFrom(const std::string& failed, MonoTime now) {
    MutexLock lock(mu);
    if (endpoints.empty() || failed != in_use) return;
    if (answered_at && now - *answered_at < kKeptAfterAnswer) return;
    auto next = std::ranges::find(endpoints, failed);
    if (next != endpoints.end()) ++next;
    in_use = next != endpoints.end() ? *next : endpoints.front();
    answered_at.reset();
  }

  const bool needs_dns;
  Mutex mu;
  std::vector<std::string> endpoints ABSL_GUARDED_BY(mu);
  std::string in_use ABSL_GUARDED_BY(mu);
  std::optional<MonoTime> answered_at ABSL_GUARDED_BY(mu);  // When `in_use` last answered.
  bool asking ABSL_GUARDED_BY(mu) = false;
  std::optional<MonoTime> asked_at ABSL_GUARDED_BY(mu);
  absl::Status last_look_up ABSL_GUARDED_BY(mu);
  std::string redirection ABSL_GUARDED_BY(mu);
  std::optional<MonoTime> redirected_at ABSL_GUARDED_BY(mu);
  std::atomic<bool> dials_tls{false};
};

Resolver::Resolver() : Resolver(LookUpOnAThread) {}

Resolver::Resolver(LookUp look_up) : look_up_(std::move(look_up)) {}

std::shared_ptr<Resolver::Host> Resolver::HostAt(const std::string& address) {
  MutexLock lock(mu_);
  std::shared_ptr<Host>& host = hosts_[address];
  if (host == nullptr) host = std::make_shared<Host>(LiteralEndpoints(address));
  return host;
}

std::string Resolver::Resolve(const std::string& address, MonoTime now) {
  const std::shared_ptr<Host> host = HostAt(address);
  if (host->BeginLookUp(now)) {
    look_up_(address, [host](auto found) { host->EndLookUp(std::move(found)); });
  }
  MutexLock lock(host->mu);
  return host->in_use;
}

std::vector<std::string> Resolver::List(const std::string& address, MonoTime now) {
  Resolve(address, now);
  const std::shared_ptr<Host> host = HostAt(address);
  MutexLock lock(host->mu);
  return host->needs_dns ? host->endpoints : std::vector<std::string>{};
}

absl::StatusOr<std::vector<std::string>> Resolver::LatestAnswer(const std::string& address,
                                                                MonoTime now) {
  Resolve(address, now);
  // Described first, because a look-up may end at any moment.
  const std::string failure = DescribeDnsFailure(address, now);
  const std::shared_ptr<Host> host = HostAt(address);
  MutexLock lock(host->mu);
  // One lost packet delays a look-up by five seconds, so only a longer wait counts as a failure.
  const bool hangs = host->asking && now - *host->asked_at > absl::Seconds(7);
  if (failure.empty() || (!hangs && host->last_look_up.ok() && !host->endpoints.empty()))
    return host->endpoints;
  if (!hangs && host->last_look_up.ok()) return absl::DeadlineExceededError(failure);
  return absl::UnavailableError(failure);
}

void Resolver::Reached(const std::string& address, const std::string& endpoint, MonoTime now) {
  const std::shared_ptr<Host> host = HostAt(address);
  MutexLock lock(host->mu);
  host->in_use = endpoint;
  host->answered_at = now;
}

void Resolver::Failed(const std::string& address, const std::string& endpoint, MonoTime now) {
  HostAt(address)->MoveOnFrom(endpoint, now);
}

bool Resolver::Redirect(const std::string& alias, const std::string& address, MonoTime now) {
  constexpr size_t kAddressBytesMax = 260;  // Enough for a DNS name and a port.
  // Limits the size of `hosts_`, which an attacker could otherwise grow through redirections.
  constexpr size_t kHostsMax = 4096;
  if (address.size() > kAddressBytesMax || address.starts_with("unix:") ||
      address.find(':') == address.npos || !std::ranges::all_of(address, absl::ascii_isgraph))
    return false;
  // Reject a remote peer's redirection to a loopback address, which would lead to this machine.
  if (IsLocalOnly(address) && !IsLocalOnly(alias)) return false;
  if (MutexLock lock(mu_); hosts_.size() >= kHostsMax && !hosts_.contains(address)) return false;
  const std::shared_ptr<Host> host = HostAt(alias);
  MutexLock lock(host->mu);
  host->redirection = address;
  host->redirected_at = now;
  return true;
}

std::string Resolver::Follow(const std::string& alias, MonoTime now) {
  const std::shared_ptr<Host> host = HostAt(alias);
  MutexLock lock(host->mu);
  return host->redirected_at && now - *host->redirected_at < kRedirectionTime ? host->redirection
                                                                              : alias;
}

bool Resolver::DialsTls(const std::string& address) { return HostAt(address)->dials_tls; }

void Resolver::SetDialsTls(const std::string& address, bool tls) {
  HostAt(address)->dials_tls = tls;
}

void Resolver::SetSeeds(std::vector<std::string> seeds) {
  MutexLock lock(mu_);
  seeds_ = std::move(seeds);
}

bool Resolver::IsSeed(const std::string& address) {
  MutexLock lock(mu_);
  return std::ranges::count(seeds_, address) > 0;
}

std::string Resolver::DescribeDnsFailure(const std::string& address, MonoTime now) {
  const std::shared_ptr<Host> host = HostAt(address);
  MutexLock lock(host->mu);
  if (!host->last_look_up.ok()) {
    return absl::StrCat("DNS gives no address for '", HostIn(address),
                        "': ", host->last_look_up.message());
  }
  const bool slow = host->asking && now - *host->asked_at > kLookUpPeriod;
  if (!slow && !host->in_use.empty()) return {};
  return absl::StrCat("DNS has not answered yet for '", HostIn(address), "'");
}

}  // namespace vigil::replication
