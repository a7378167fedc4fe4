#include "vigil/internal/cache_node/supervisor.h"

#include <unistd.h>

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "vigil/internal/cache_node/inner_options.h"
#include "vigil/internal/write/log_position.h"

namespace vigil {
namespace {

// Returns a name that no other node has had. It begins with the host name, which tells an operator
// the pod or container.
std::string NewNodeName() {
  char host[256] = {};
  gethostname(host, sizeof(host) - 1);
  std::string name = std::string(host).substr(0, 48);
  std::erase_if(name, [](char c) { return !absl::ascii_isalnum(c) && c != '-' && c != '.'; });
  return absl::StrCat(name, "-", absl::Hex(RandomFromSystem() >> 32, absl::kZeroPad8));
}

}  // namespace

Supervisor::Supervisor(const CacheNodeOptions& options, CacheNodeBackend& backend,
                       ReplaceableStore& store)
    : options_(options),
      backend_(backend),
      store_(store),
      formation_(RandomFromSystem(), backend.clock().Mono(), Formation::kFleetProbesMax,
                 RegistrationOptionsOf(options)),
      inner_(backend, store,
             {.reporter = backend.reporter(),
              .callbacks = backend.executor(),
              .caches = *backend.caches(),
              .note =
                  [this] {
                    const MutexLock lock(mu_);
                    return formation_.note(backend_.clock().Mono()).Encode();
                  },
              .amend_status = [this](NodeStatus& status) { Amend(status); },
              .has_lease = [this] { return backend_.has_lease(); },
              .holds_state = options.registry != nullptr || IsPrivate(options)}) {
  if (!IsPrivate(options)) names_.emplace(options, resolver_);
  if (options.registry) registry_.emplace(options.registry, options.group);
}

absl::Status Supervisor::Start() {
  if (absl::Status s = OpenNode({}); !s.ok()) return s;
  if (!names_) {
    inner_.Attach();
    return absl::OkStatus();
  }
  ExpectGroup(true);
  absl::StatusOr<Thread> started = Thread::Start("vigil-peers", [this] { Run(); });
  if (!started.ok()) return started.status();
  thread_ = *std::move(started);
  return absl::OkStatus();
}

absl::Status Supervisor::Stop() {
  {
    const MutexLock lock(mu_);
    formation_.Close();
    leave_by_ = backend_.clock().Mono() + options_.close_timeout / 4;
    changed_.NotifyAll();
  }
  thread_.Join();
  ExpectGroup(false);
  const InnerNodeFacts last = inner_.Leave();
  if (registry_) {
    // A release only saves the next founder a wait, so a database that hangs gets little time.
    const absl::Duration patience =
        std::min<absl::Duration>(absl::Seconds(1), options_.close_timeout / 8);
    const ValueOwner ended = [&] {
      const MutexLock lock(mu_);
      return formation_.GroupEndingWith(last);
    }();
    registry_->End(ended, backend_.clock().Mono() + patience);
  }
  if (const MutexLock lock(mu_); !formation_.owes_clear()) return absl::OkStatus();
  const std::string warning =
      "closing on the way from one group to another. Old values may be served until they expire; "
      "to prevent that, clear the caches on another node";
  backend_.Warn(warning);
  return absl::UnavailableError(warning);
}

// --- The thread

void Supervisor::Run() {
  for (bool runs = true; runs;) {
    // If memory runs out, an action may be lost. Without its inner node, Formation starts over.
    const bool has_ticked = CatchBadAlloc([&] { runs = Tick(); });
    if (!has_ticked) CatchBadAlloc([&] { inner_.Discard(); });
    const MutexLock lock(mu_);
    changed_.NotifyAll();
    if (!has_ticked && leave_by_) return;
    if (runs) changed_.WaitUntil(mu_, backend_.clock().Mono() + formation_.tick_period());
  }
}

bool Supervisor::Tick() {
  backend_.reporter().Retry();
  backend_.executor().Retry();
  const auto has_passed = [now = backend_.clock().Mono()](MonoTime& last, absl::Duration period) {
    if (now - last < period) return false;
    last = now;
    return true;
  };
  InnerNodeFacts facts;
  if (NodeParts* const parts = inner_.parts()) {
    backend_.set_free_memory(parts->engine->free_memory());
    // A report costs several packets, and the eviction policy is content with one a second.
    parts->ReportReads(/*only_if_full=*/!has_passed(reported_at_, absl::Seconds(1)));
    if (options_.peers.empty() && has_passed(address_checked_at_, absl::Seconds(2)))
      names_->FindOwnAddress({});
    // A node whose address is gone counts as failed. The only voter would never notice otherwise.
    if (!names_->HasLost(parts->options.members.front().address)) facts = inner_.facts();
  }
  const auto answered = registry_ ? registry_->Poll() : std::nullopt;
  const MonoTime now = backend_.clock().Mono();
  std::vector<Formation::Action> actions;
  bool expects_group = false;
  {
    const MutexLock lock(mu_);
    if (answered) formation_.OnRegistryAnswered(answered->request, answered->answer, now);
    if (leave_by_ && (now >= *leave_by_ || !formation_.DelaysClose(facts))) return false;
    actions = formation_.Tick(
        facts, [&](const PeerQuery& query) { return names_->List(query, now); }, now);
    expects_group = formation_.ExpectsGroup();
  }
  ExpectGroup(expects_group);
  for (const Formation::Action& action : actions)
    std::visit([this](const auto& each) { Execute(each); }, action);
  return true;
}

void Supervisor::Execute(const Formation::SendProbe& action) {
  if (inner_.parts() == nullptr) return;
  inner_.parts()->network->to_sentinels().Ask(
      action.address, PeerSurvey::Probe(options_.group), PeerSurvey::kProbeTimeout,
      [this, action](const sentinel::AskResult& result) {
        CatchBadAlloc([&] {
          const MutexLock lock(mu_);
          formation_.OnProbed(action.request, action.address, result);
        });
      });
}

void Supervisor::Execute(const Formation::ReplaceNode& action) {
  inner_.Discard();
  backend_.SetLeaseEnd(action.lease_end);
  backend_.SetRegistryLeaseEnd(action.registry_lease_end);
  if (const absl::Status opened = OpenNode(action); !opened.ok()) {
    backend_.Warn(absl::StrCat("this node cannot restart, and will try again: ", opened.message()));
  } else if (action.has_group()) {
    Execute(action.lock_terms);
    inner_.Connect(action.lineage);
  }
}

void Supervisor::Execute(const Formation::HandOver& action) {
  if (inner_.parts() == nullptr) return;
  inner_.parts()->monitor->AskFailover(action.successor,
                                       backend_.clock().Mono() + RegistryCall::kTimeout,
                                       /*leaving=*/false, [](const absl::Status&) {});
}

void Supervisor::Execute(const Formation::ClearCaches& action) {
  if (inner_.parts() == nullptr) return;
  const auto done = [this, action](const absl::StatusOr<Outcome>& outcome) {
    const auto epoch = outcome.ok() ? std::optional(EpochOf(outcome->receipt)) : std::nullopt;
    const MutexLock lock(mu_);
    formation_.OnCleared(action.request, epoch, backend_.clock().Mono());
  };
  CacheBackend& group = *inner_.parts()->cache_backend;
  if (absl::Status begun = group.Begin(*ClearAllCommand(group), done).status(); !begun.ok())
    done(begun);
}

void Supervisor::Execute(const Formation::AttachCaches& action) {
  if (inner_.parts() != nullptr) inner_.Attach();
  if (action.is_new_group)
    backend_.executor().Post([listeners = start_over_listeners_] { listeners->Call(); });
}

void Supervisor::Execute(const LockTerms& action) {
  if (inner_.parts() != nullptr) inner_.parts()->commands->writer().SetLockTerms(action);
}

void Supervisor::ExpectGroup(bool expects) {
  backend_.HoldWrites(expects);
  store_.ExpectNode(expects);
}

void Supervisor::Execute(const Formation::Log& action) {
  LogMessage(backend_.reporter().logger(), action.severity, action.text);
}

absl::Status Supervisor::OpenNode(const Formation::ReplaceNode& plan) {
  if (names_ && options_.peers.empty()) names_->FindOwnAddress(plan.seeds);
  const MemberAddress self{NewNodeName(), names_ ? names_->own_address() : ""};
  return inner_.Open(InnerOptionsOf(options_, self, plan));
}

// --- Reports

Subscription Supervisor::OnStartOver(std::function<void()> listener) {
  if (!listener) return {};
  return start_over_listeners_->Add(
      backend_.executor().exceptions().Around("OnStartOver", std::move(listener)));
}

absl::Status Supervisor::AwaitReady(absl::Duration timeout) {
  const MonoTime deadline = backend_.clock().Mono() + timeout;
  {
    const MutexLock lock(mu_);
    do {
      if (leave_by_) return absl::CancelledError("the node is closed");
      if (backend_.inner() && (!names_ || formation_.ready())) return absl::OkStatus();
    } while (changed_.WaitUntil(mu_, deadline));
  }
  return absl::DeadlineExceededError("the node is not ready: " + status().unavailable_reason);
}

void Supervisor::Amend(NodeStatus& status) const {
  const MutexLock lock(mu_);
  status.cache_node = true;
  static_cast<FormationCounters&>(status) = formation_.counters();
  const bool has_data = static_cast<bool>(backend_.inner());
  if (has_data && formation_.WhyUntrusted().empty()) return;
  status.confirmed = status.in_sync = false;
  status.unavailable_reason = leave_by_  ? "the node is closed"
                              : has_data ? formation_.WhyUntrusted()
                                         : formation_.WhyLocal();
}

}  // namespace vigil
