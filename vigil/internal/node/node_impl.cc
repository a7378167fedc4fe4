#include "vigil/internal/node/node_impl.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/command/duration_check.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/thread_slot.h"
#include "engine/keyspace/key_waiters.h"
#include "engine/rocksdb/storage.h"
#include "engine/snapshot/recovery.h"
#include "replication/identity.h"
#include "vigil/internal/config/headroom.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/config/validation.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/node/node_parts.h"
#include "vigil/internal/tasks/blocking_task.h"

namespace vigil {
namespace {

// Makes exit() wait for `task` for up to `timeout`. An Open that timed out or was cancelled may
// still be running inside RocksDB, and exit() destroys RocksDB's static objects.
void AwaitAtExit(const std::weak_ptr<BlockingTask>& task, absl::Duration timeout) {
  const ExitHook hook(
      [task, timeout] {
        if (const auto running = task.lock()) running->AwaitEnd(SystemClock().Mono() + timeout);
      },
      timeout);
}

Value ToValue(engine::Entry&& entry, uint64_t epoch_id) {
  return {std::move(entry.value), {entry.version, epoch_id}, ToTime(entry.expires_at)};
}

// Do not inline this function. If it were inlined, g++ would warn that NodeImpl's destroying
// operator delete does not match this `new`.
[[gnu::noinline]] std::unique_ptr<NodeImpl> NewNode(const Options& options, const Clock* clock,
                                                    const NodeOwner* owner = nullptr) {
  return std::unique_ptr<NodeImpl>(::new NodeImpl(options, clock, owner));
}

}  // namespace

void EndWithin(absl::Duration timeout, const Logger& logger, const std::function<void()>& end) {
  const auto task = BlockingTask::Begin("vigil-end", "the end of the node", Limit::In(timeout),
                                        [end](const Limit&) {
                                          end();
                                          return absl::OkStatus();
                                        });
  const absl::Status ended = task->Await();
  // If no thread could be started, run `end` on this thread.
  if (absl::IsResourceExhausted(ended)) return end();
  if (!ended.ok()) LogMessage(logger, LogSeverity::kWarning, ended.ToString());
}

int OwnThreadSlot() { return ThisThreadSlot(); }

absl::StatusOr<std::unique_ptr<Node>> Node::Open(const Options& options, const TaskOptions& work) {
  if (absl::Status s = ValidateFounder(options); !s.ok()) return s;
  return OpenOnSharedPort(nullptr, options, work);
}

absl::Status CheckCertificates(const TlsOptions& tls) {
  const absl::Status valid = SecurityOptions{.tls = tls}.Validate();
  return valid.ok() ? CertificatesOf(tls).status() : valid;
}

absl::StatusOr<std::unique_ptr<Node>> OpenOnSharedPort(std::shared_ptr<SharedPort> port,
                                                       const Options& options,
                                                       const TaskOptions& work) {
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  return NodeImpl::Open(
      options, work,
      [max_memory = options.max_memory](const std::string& data_dir, const Logger& logger) {
        return engine::OpenRocksDbStorage(data_dir, logger, max_memory,
                                          replication::CheckStoredProtocol);
      },
      /*network=*/nullptr, std::move(port));
}

absl::StatusOr<std::unique_ptr<Node>> NodeImpl::Open(const Options& options,
                                                     const TaskOptions& work,
                                                     OpenStorage open_storage,
                                                     std::unique_ptr<NodeNetwork> network,
                                                     std::shared_ptr<SharedPort> shared_port,
                                                     const Clock* clock) {
  if (absl::Status s = CheckHeadroomToOpen(options); !s.ok()) return s;
  auto node = NewNode(WithAbsolutePaths(options), clock);
  node->parts_->network = std::move(network);
  node->parts_->shared_port = std::move(shared_port);
  const auto gate = node->parts_->callbacks.gate;
  const Reporter reporter = node->parts_->callbacks.reporter;
  const auto held = std::make_shared<std::unique_ptr<NodeImpl>>(std::move(node));
  const auto task = BlockingTask::Begin(
      "vigil-open", "the start", Limit::In(work.timeout, work.cancel),
      [held, open_storage = std::move(open_storage)](const Limit& limit) {
        const absl::Status started =
            CatchOutOfMemory([&] { return (*held)->parts_->Start(open_storage, limit); });
        if (!started.ok()) held->reset();
        return started;
      },
      [held] { held->reset(); });
  if (absl::Status started = task->Await(); !started.ok()) {
    gate->Close();
    reporter.Close(kReportGrace);
    if (task->running()) AwaitAtExit(task, options.close_timeout);
    return engine::WithRecoveryHint(started);
  }
  // Deliver the startup messages to the logger before Open returns.
  reporter.Flush(kReportGrace);
  (*held)->BeginServing();
  // Exit handlers run in reverse order of registration. The hook is registered after the node has
  // used its libraries, so that it runs before their static objects are destroyed.
  (*held)->exit_hook_.emplace([halted = held->get()] { halted->Halt(); }, options.close_timeout);
  return std::move(*held);
}

absl::StatusOr<std::unique_ptr<Node>> NodeImpl::OpenInner(const Options& options,
                                                          const NodeOwner& owner) {
  if (absl::Status s = CheckHeadroomToOpen(options); !s.ok()) return s;
  auto node = NewNode(options, /*clock=*/nullptr, &owner);
  const Limit limit = Limit::In(options.sentinel.failover_timeout);
  if (absl::Status s = node->parts_->Start(/*open_storage=*/nullptr, limit); !s.ok()) return s;
  node->BeginServing();
  return node;
}

void NodeImpl::BeginServing() {
  parts_->async->subscribe = [parts = parts_](SubscribeRequest request, bool has_caught_up) {
    return OfThisProcess(parts->messages->Subscribe(
        request.channel, std::move(request.callback), std::move(request.on_gap),
        has_caught_up ? parts->now->Here() : parts->now->Ask(absl::ZeroDuration())));
  };
  parts_->callbacks.executor.Begin();
  parts_->admin_server.Open(
      *this, {parts_->commands->turns().get(), &*parts_->changes, &*parts_->engine,
              &parts_->callbacks.executor, &parts_->clock, parts_->owner != nullptr});
}

void NodeImpl::operator delete(NodeImpl* node, std::destroying_delete_t) {
  if (node->guard_.forked()) return;
  const auto destroy = [node] {
    node->~NodeImpl();
    ::operator delete(node);
  };
  if (!node->exit_hook_) return destroy();
  // Notify the OnClose listeners even if exit() has already halted the node, because their owners
  // still refer to the node.
  node->AnnounceClose();
  node->exit_hook_->Preempt([&] {
    // Inside a callback, only halt the node, because the destructor would wait for that callback.
    // This happens if a callback calls exit(), and a static object owns the node.
    if (node->InCallback()) return node->Halt();
    destroy();
  });
}

// Destroying the parts may hang in disk I/O, which cannot be interrupted. Another thread therefore
// destroys the parts, and that thread is abandoned after close_timeout.
NodeImpl::~NodeImpl() {
  AnnounceClose();
  if (parts_->owner) {
    delete parts_;
    return;
  }
  const auto gate = parts_->callbacks.gate;
  const Logger logger = parts_->callbacks.logger;
  const Reporter reporter = parts_->callbacks.reporter;
  const absl::Duration timeout = close_timeout() - parts_->DrainWrites();
  parts_->EndCallbacks();
  // A Cache handle may keep the table alive, so the objects are released here. Their destructors may
  // call a cache, which needs the parts. `caches` is null if Open() has failed.
  if (parts_->caches) parts_->caches->objects().Clear();
  const MonoTime deadline = SystemClock().Mono() + timeout;
  EndWithin(timeout, logger, [parts = parts_, closer = closer_] {
    if (closer) closer->AwaitEnd();
    delete parts;
  });
  gate->Close();
  reporter.Close(std::max(deadline - SystemClock().Mono(), kReportGrace));
}

absl::Status Node::Close() { return NodeImpl::Of(*this).Stop(); }

absl::Status NodeImpl::Stop() {
  if (guard_.refuses()) return guard_.Refusal();
  if (InCallback())
    return absl::FailedPreconditionError(
        "Close was called from a callback of the node, which it would wait for");
  AnnounceClose();
  std::call_once(close_once_, [this] {
    const absl::Duration timeout = close_timeout() - parts_->DrainWrites();
    parts_->EndCallbacks();
    closer_ = BlockingTask::Begin("vigil-end", "the end of the node", Limit::In(timeout),
                                  [parts = parts_](const Limit&) { return parts->Stop(); });
    closed_ = closer_->Await();
    // If no thread could be started, stop the parts on this thread.
    if (absl::IsResourceExhausted(closed_)) closed_ = parts_->Stop();
    closed_.Update(parts_->caches_drained);
  });
  return closed_;
}

void NodeImpl::Halt() {
  EndWithin(close_timeout(), parts_->callbacks.logger,
            [parts = parts_, in_callback = InCallback()] {
              // Halt first. EndCallbacks() may block for ever, because a callback may be waiting
              // for the main thread, which is exiting.
              parts->Halt();
              // Do not wait for the callbacks if one of them has called exit(), because that
              // callback never returns.
              if (!in_callback) parts->EndCallbacks();
            });
  parts_->callbacks.reporter.Close(kReportGrace);
}

// --- Reads

[[gnu::flatten]] absl::StatusOr<Value> NodeImpl::Get(OneString key,
                                                     const ReadOptions& options) const {
  if (RefusesRead()) return ReadRefusal();
  const bool had_data = HasData();
  if (!had_data && parts_->presence->loads_from_source()) return NoData();
  if (!HasDatabase(options)) return NotFound(had_data);
  const uint64_t epoch_id = EpochId();
  std::optional<engine::Entry> entry = parts_->engine->Get(key, options.database);
  if (!entry) return NotFound(had_data);
  if (entry->type != ValueType::kString) return engine::WrongTypeError();
  NoteRead(key, options);
  return ToValue(*std::move(entry), EpochIdSince(epoch_id));
}

absl::StatusOr<PinnedValue> Node::GetPinned(OneString key, const ReadOptions& options) const {
  const NodeImpl& self = NodeImpl::Of(*this);
  if (self.RefusesRead()) return self.ReadRefusal();
  const bool had_data = self.HasData();
  if (!had_data && self.parts_->presence->loads_from_source()) return self.NoData();
  if (!self.HasDatabase(options)) return self.NotFound(had_data);
  const uint64_t epoch_id = self.EpochId();
  auto entry = self.parts_->engine->GetPinned(key, options.database);
  if (!entry) return self.NotFound(had_data);
  if (entry->type() != ValueType::kString) return engine::WrongTypeError();
  self.NoteRead(key, options);
  PinnedValue value;
  // ProcessLocal keeps a forked child from releasing the entry, because releasing a large value
  // takes a lock of the engine.
  auto keep = std::make_shared<const ProcessLocal<engine::PinnedEntry>>(*std::move(entry));
  value.data_ = (*keep)->value();
  value.version_ = {(*keep)->version(), self.EpochIdSince(epoch_id)};
  value.expires_at_ = ToTime((*keep)->expires_at());
  value.keep_ = std::move(keep);
  return value;
}

absl::StatusOr<Values> NodeImpl::GetMany(Items<std::string_view> keys,
                                         const ReadOptions& options) const {
  if (RefusesRead()) return ReadRefusal();
  Values values = internal::Access::NewValues(keys.size());
  if (!HasDatabase(options)) return values;
  const bool had_data = HasData();
  if (!had_data && parts_->presence->loads_from_source()) return NoData();
  const uint64_t epoch_id = EpochId();
  parts_->engine->VisitMany(keys, options.database, [&](size_t i, const engine::EntryView& entry) {
    internal::Access::Put(values, i,
                          {.data = entry.value,
                           .version = {entry.version, EpochIdSince(epoch_id)},
                           .expires_at = ToTime(entry.expires_at)});
  });
  for (const std::string_view key : keys) NoteRead(key, options);
  const auto found = [](const auto& value) { return value.has_value(); };
  if (!SawAll(had_data) && !std::ranges::all_of(values, found)) return NoData();
  return values;
}

absl::StatusOr<std::string> NodeImpl::GetRange(OneString key, uint64_t offset, uint64_t length,
                                               const ReadOptions& options) const {
  const auto value = GetPinned(key, options);
  if (!value.ok()) return value.status();
  const std::string_view data = value->data();
  return std::string(data.substr(std::min<uint64_t>(offset, data.size()), length));
}

absl::StatusOr<bool> NodeImpl::Exists(OneString key, const ReadOptions& options) const {
  if (RefusesRead()) return ReadRefusal();
  const bool had_data = HasData();
  if (!had_data && parts_->presence->loads_from_source()) return NoData();
  if (HasDatabase(options) && parts_->engine->Exists(key, options.database)) return true;
  if (!SawAll(had_data)) return NoData();
  return false;
}

absl::StatusOr<KeyInfo> NodeImpl::Inspect(OneString key, const ReadOptions& options) const {
  if (RefusesRead()) return ReadRefusal();
  const bool had_data = HasData();
  if (!had_data && parts_->presence->loads_from_source()) return NoData();
  if (!HasDatabase(options)) return NotFound(had_data);
  const uint64_t epoch_id = EpochId();
  auto info = parts_->engine->Inspect(key, options.database);
  if (!info) return NotFound(had_data);
  info->version.epoch_id = EpochIdSince(epoch_id);
  return *info;
}

absl::StatusOr<absl::Duration> NodeImpl::TimeToLive(OneString key,
                                                    const ReadOptions& options) const {
  const auto info = Inspect(key, options);
  if (!info.ok()) return info.status();
  const absl::Time now = absl::FromUnixMillis(parts_->clock.Wall().ms);
  return std::max(info->expires_at - now, absl::ZeroDuration());
}

absl::StatusOr<ScanPage> Node::Scan(const ScanOptions& options) const {
  const NodeImpl& self = NodeImpl::Of(*this);
  if (self.RefusesRead()) return self.ReadRefusal();
  if (options.type && *options.type > ValueType::kStream) {
    return absl::InvalidArgumentError(absl::StrCat("type is ", static_cast<int>(*options.type),
                                                   "; allowed: a value of ValueType"));
  }
  if (!self.HasData()) return self.NoData();
  if (!self.HasDatabase({options.database})) return ScanPage{};
  ScanPage page = self.parts_->engine->Scan(options);
  // Check again, because the page may lack keys if a full sync freed the data during the scan.
  if (!self.HasData()) return self.NoData();
  return page;
}

absl::StatusOr<std::string> Node::RandomKey(const ReadOptions& options) const {
  const NodeImpl& self = NodeImpl::Of(*this);
  if (self.RefusesRead()) return self.ReadRefusal();
  const bool had_data = self.HasData();
  if (!had_data && self.parts_->presence->loads_from_source()) return self.NoData();
  if (!self.HasDatabase(options)) return self.NotFound(had_data);
  auto key = self.parts_->engine->RandomKey(options.database);
  if (!key) return self.NotFound(had_data);
  return *std::move(key);
}

absl::StatusOr<uint64_t> NodeImpl::KeyCount(const ReadOptions& options) const {
  if (RefusesRead()) return ReadRefusal();
  if (!HasDatabase(options)) return 0;
  const bool had_data = HasData();
  const uint64_t count = parts_->engine->KeyCount(options.database);
  if (!SawAll(had_data)) return NoData();
  return count;
}

absl::StatusOr<uint64_t> NodeImpl::Digest() const {
  if (guard_.refuses()) return guard_.Refusal();
  const bool had_data = HasData();
  const engine::Digest::Bucket all = parts_->engine->DigestNow();
  if (!SawAll(had_data)) return NoData();
  // Return 0 if there are no keys. The checksum may still be nonzero then, because the pages of
  // deleted collections are freed later.
  return all.keys == 0 ? 0 : all.sum;
}

absl::Status Node::ForEach(const std::function<void(std::string_view, const Value&)>& visit,
                           const ReadOptions& options) const {
  const NodeImpl& self = NodeImpl::Of(*this);
  if (self.RefusesRead()) return self.ReadRefusal();
  if (!self.HasDatabase(options)) return absl::OkStatus();
  if (!self.HasData()) return self.NoData();
  const uint64_t epoch_id = self.EpochId();
  self.parts_->engine->ForEach(
      [&](std::string_view key, const engine::Entry& entry) {
        if (entry.type == ValueType::kString)
          visit(key, ToValue(engine::Entry(entry), self.EpochIdSince(epoch_id)));
      },
      options.database);
  return self.HasData() ? absl::OkStatus() : self.NoData();
}

absl::StatusOr<ReadPoint> Node::Read(const Freshness& freshness, const std::function<void()>& read,
                                     std::optional<Duration> given) const {
  const NodeImpl& self = NodeImpl::Of(*this);
  if (self.guard_.refuses()) return self.guard_.Refusal();
  const absl::Duration timeout = internal::Access::Resolve(self, given);
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  if (absl::Status s = internal::CheckDuration("max_staleness", freshness.max_staleness); !s.ok())
    return s;
  return self.parts_->reader->Read(freshness, read, timeout);
}

absl::StatusOr<FreshValue> Node::Get(OneString key, const Freshness& freshness,
                                     const ReadOptions& options,
                                     std::optional<Duration> timeout) const {
  absl::StatusOr<Value> value;
  const absl::StatusOr<ReadPoint> point = Read(
      freshness, [&] { value = Get(key, options); }, timeout);
  if (!point.ok()) return point.status();
  if (!value.ok()) return value.status();
  return FreshValue{*std::move(value), *point};
}

absl::Status Node::Scan(const ScanOptions& options, const PageVisitor& visit) const {
  for (ScanOptions next = options;;) {
    const absl::StatusOr<ScanPage> page = Scan(next);
    if (!page.ok() || !visit(page->keys) || page->cursor == 0) return page.status();
    next.cursor = page->cursor;
  }
}

// --- Writes

absl::StatusOr<Subscription> NodeImpl::RegisterProcedure(std::string_view name,
                                                         Procedure procedure) {
  if (guard_.refuses()) return guard_.Refusal();
  return OfThisProcess(
      parts_->commands->writer().procedures().Register(name, std::move(procedure)));
}

absl::Status NodeImpl::PersistLog() {
  if (guard_.refuses()) return guard_.Refusal();
  return parts_->engine->Persist();
}

// --- Status and subscriptions

absl::Status Node::WaitUntilReady(Duration timeout) {
  NodeImpl& self = NodeImpl::Of(*this);
  if (self.guard_.refuses()) return self.guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  return self.parts_->AwaitReady(timeout);
}

NodeAdmin& Node::admin() { return NodeImpl::Of(*this).admin_; }

void Node::SetHealth(const absl::Status& health) {
  NodeImpl& self = NodeImpl::Of(*this);
  if (!self.guard_.refuses() && self.parts_->handovers) self.parts_->handovers->SetHealth(health);
}

RoleView Node::role() const {
  const NodeImpl& self = NodeImpl::Of(*this);
  if (!self.guard_.forked()) return self.parts_->callbacks.roles.latest();
  return {.reason = std::string(OpenedBeforeFork().message())};
}

Subscription Node::OnRole(std::function<void(const RoleView&)> listener) {
  NodeImpl& self = NodeImpl::Of(*this);
  if (self.guard_.refuses()) return {};
  return NodeImpl::OfThisProcess(self.parts_->callbacks.roles.Subscribe(std::move(listener)));
}

Subscription Node::OnEvent(std::function<void(const Event&)> listener) {
  NodeImpl& self = NodeImpl::Of(*this);
  if (self.guard_.refuses()) return {};
  return NodeImpl::OfThisProcess(self.parts_->callbacks.events.Subscribe(std::move(listener)));
}

NodeStatus Node::status() const {
  const NodeImpl& self = NodeImpl::Of(*this);
  if (!self.guard_.refuses()) return CollectStatus(*self.parts_, self.opened_);
  NodeStatus refused;
  refused.role = role();
  refused.health = self.guard_.Refusal();
  refused.unavailable_reason = std::string(refused.health.message());
  return refused;
}

Subscription NodeImpl::OfThisProcess(Subscription subscription) {
  auto held = std::make_shared<ProcessLocal<Subscription>>(std::move(subscription));
  return Subscription([held = std::move(held)]() mutable { held.reset(); });
}

absl::Status NodeImpl::WaitInline(const Receipt& receipt, Ack ack, Duration timeout,
                                  absl::AnyInvocable<void(absl::Status)> done) {
  auto answer = [done = std::move(done)](const auto& outcome) mutable { done(outcome.status()); };
  internal::Request wait = internal::WaitRequest(receipt, ack, timeout);
  return parts_->async->Execute(wait.command(), std::move(answer), AckDelivery::kInline).status();
}

Subscription NodeImpl::WakeOnChange(absl::Span<const KeyName> keys, std::string_view queue,
                                    std::function<void()> wake) {
  if (guard_.refuses()) return {};
  const std::shared_ptr<engine::KeyWaiters> waiters = parts_->engine->waiters();
  const auto ticket = waiters->Join(keys, queue, parts_->clock.Mono(), std::move(wake));
  return OfThisProcess(Subscription([waiters, ticket] { waiters->Leave(ticket); }));
}

Subscription NodeImpl::ListenToKeys(KeyListener listener) {
  if (guard_.refuses()) return {};
  return ListenTo(parts_->engine->waiters(), std::move(listener));
}

Subscription ListenTo(std::shared_ptr<engine::KeyWaiters> waiters,
                      HookedNode::KeyListener listener) {
  const auto kept = std::make_shared<HookedNode::KeyListener>(std::move(listener));
  Subscription listening([waiters, kept] { waiters->Unlisten(*kept); });
  waiters->Listen(*kept);
  return NodeImpl::OfThisProcess(std::move(listening));
}

}  // namespace vigil
