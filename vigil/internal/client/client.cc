#include "vigil/client.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <unordered_map>
#include <utility>
#include <variant>

#include "engine/base/seeded_hash.h"
#include "engine/command/duration_check.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/any_age.h"
#include "vigil/internal/client/client_parts.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/tasks/exit_hook.h"
#include "vigil/internal/watch/message_router.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {
namespace {

using MembersChange = admin::ChangeMembersRequest::Kind;

// Implements Client by converting API calls to requests. Like NodeImpl, it refuses calls in a
// forked child and halts its parts at exit().
class ClientImpl final : public Client {
 public:
  ClientImpl(std::unique_ptr<ClientParts> parts, const ClientOptions& options)
      : Client(options.default_ack, options.default_timeout),
        parts_(parts.release()),
        timeout_(options.default_timeout),
        exit_hook_([closed = parts_] { closed->Halt(); }, timeout_) {
    parts_->async().subscribe = [this](SubscribeRequest request, bool) {
      return ClientImpl::Subscribe(request.channel, std::move(request.callback),
                                   std::move(request.on_gap));
    };
  }
  ~ClientImpl() override {
    if (guard_.forked()) return;
    exit_hook_.Preempt([this] {
      // On the callback thread, close the parts without deleting them, because the thread cannot
      // wait for itself. This happens if a callback calls exit(), and a static object owns the
      // client.
      if (parts_->callbacks().executor().IsCurrentThread()) return parts_->Close();
      parts_->async().closing.request_stop();
      parts_->callbacks().closing().Publish();
      delete parts_;
    });
  }

  absl::StatusOr<Value> Get(OneString key, const ReadOptions& options) const override {
    return Ask({}, admin::GetRequest{std::string(key), options.database, PlainFreshness()},
               &admin::GetReply::value);
  }
  absl::StatusOr<FreshValue> Get(OneString key, const Freshness& freshness,
                                 const ReadOptions& options,
                                 std::optional<Duration> timeout) const override {
    if (absl::Status s = internal::CheckDuration("max_staleness", freshness.max_staleness); !s.ok())
      return s;
    auto reply =
        Call({.or_any = true}, admin::GetRequest{std::string(key), options.database, freshness},
             internal::Resolve(timeout, timeout_));
    if (!reply.ok()) return reply.status();
    return FreshValue{std::move(reply->value), reply->point};
  }
  absl::StatusOr<Values> GetMany(Items<std::string_view> keys,
                                 const ReadOptions& options) const override {
    const auto reply = Call(
        {},
        admin::GetManyRequest{std::vector<std::string>(keys.begin(), keys.end()), options.database},
        timeout_);
    if (!reply.ok()) return reply.status();
    std::unordered_map<std::string_view, ValueView, SeededHash> found(reply->found.size());
    for (const auto& [key, value] : reply->found)
      found[key] = {value.data, value.version, value.expires_at};
    Values values = internal::Access::NewValues(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      if (const auto it = found.find(keys[i]); it != found.end())
        internal::Access::Put(values, i, it->second);
    }
    return values;
  }
  absl::StatusOr<std::string> GetRange(OneString key, uint64_t offset, uint64_t length,
                                       const ReadOptions& options) const override {
    auto reply = Call(
        {}, admin::GetRequest{std::string(key), options.database, PlainFreshness(), offset, length},
        timeout_);
    if (!reply.ok()) return reply.status();
    return std::move(reply->value.data);
  }
  absl::StatusOr<bool> Exists(OneString key, const ReadOptions& options) const override {
    const absl::Status found = Inspect(key, options).status();
    if (found.ok() || absl::IsNotFound(found)) return found.ok();
    return found;
  }
  absl::StatusOr<KeyInfo> Inspect(OneString key, const ReadOptions& options) const override {
    return Ask({}, admin::InspectRequest{std::string(key), options.database},
               &admin::InspectReply::info);
  }
  absl::StatusOr<absl::Duration> TimeToLive(OneString key,
                                            const ReadOptions& options) const override {
    return Ask({}, admin::InspectRequest{std::string(key), options.database},
               &admin::InspectReply::time_to_live);
  }
  absl::StatusOr<uint64_t> KeyCount(const ReadOptions& options) const override {
    return Ask({}, admin::KeyCountRequest{options.database}, &admin::KeyCountReply::keys);
  }
  absl::Status Scan(
      const ScanOptions& options,
      const std::function<bool(const std::vector<std::string>&)>& visit) const override {
    for (admin::ScanRequest request{options};;) {
      const auto reply = Call({}, request, timeout_);
      if (!reply.ok() || !visit(reply->page.keys) || reply->page.cursor == 0) return reply.status();
      request.options.cursor = reply->page.cursor;
      request.run = reply->run;
    }
  }

  Async& async() override { return parts_->async(); }

  absl::StatusOr<Receipt> Update(Items<KeyName> keys, Transaction::Body body,
                                 const TransactOptions& options) override {
    if (guard_.refuses()) return guard_.Refusal();
    return parts_->Update(keys, body, options, AnyAge::Covers(this));
  }
  // First sends a poll that returns at once. The master validates the options, and returns the
  // position at which the watch begins.
  absl::StatusOr<Subscription> Watch(const WatchOptions& options,
                                     std::function<void(const ChangeBatch&)> callback) override {
    if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
    const auto reply = Call({}, admin::ChangesRequest{.watches = {options}},
                            std::max<absl::Duration>(options.timeout, timeout_));
    if (!reply.ok()) return reply.status();
    if (reply->batches.empty()) return absl::InternalError("the master named no position");
    return parts_->watches().Add(options, reply->batches[0].position, std::move(callback));
  }
  absl::StatusOr<Subscription> Subscribe(OneString channel,
                                         std::function<void(std::string_view)> callback,
                                         std::function<void()> on_gap) override {
    const std::string name(channel);
    if (!on_gap)
      on_gap = [parts = parts_, name] { parts->callbacks().Warn(MissedMessagesWarning(name)); };
    // `ended` stops the delivery of a batch's remaining messages if the callback cancels its
    // subscription in the middle of that batch.
    const auto ended = std::make_shared<std::atomic<bool>>(false);
    absl::StatusOr<Subscription> watch =
        Watch({.prefix = name, .kinds = ChangeKind::kPublished},
              [parts = parts_, name, ended, call = std::move(callback),
               report_gap = std::move(on_gap)](const ChangeBatch& batch) {
                if (batch.gap || !batch.status.ok())
                  parts->callbacks().Run("Subscribe", report_gap);
                for (const Change& message : batch.changes) {
                  if (message.key == name && !*ended)
                    parts->callbacks().Run("Subscribe", [&] { call(message.value); });
                }
              });
    if (!watch.ok()) return watch;
    return Subscription([ended, inner = std::make_shared<Subscription>(*std::move(watch))] {
      *ended = true;
      inner->Cancel();
    });
  }
  Subscription OnClose(std::function<void()> listener) override {
    if (guard_.refuses()) return {};
    return parts_->callbacks().closing().Subscribe(std::move(listener));
  }

  Topology topology() const override {
    if (!guard_.forked()) return parts_->poller().topology();
    return {.unavailable_reason = std::string(OpenedBeforeFork().message())};
  }
  uint64_t callback_exceptions() const override {
    return parts_->callbacks().executor().exceptions().caught();
  }
  absl::StatusOr<NodeStatus> status(const std::string& node) const override {
    return Call({node}, admin::StatusRequest{}, timeout_);
  }
  absl::StatusOr<std::vector<Event>> RecentEvents(const std::string& node) const override {
    return Ask({node}, admin::PollRequest{}, &admin::PollReply::events);
  }
  absl::StatusOr<std::vector<DroppedFile>> ListDroppedFiles(
      const std::string& node) const override {
    return Ask({node}, admin::ListDroppedRequest{}, &admin::ListDroppedReply::files);
  }
  Admin& admin(const std::string& node) override {
    // In a forked child, return master_admin_ without taking mutex_, which may stay locked forever
    // there. Every Admin refuses calls in the child anyway.
    if (node.empty() || guard_.forked()) return master_admin_;
    MutexLock lock(mutex_);
    return admins_.try_emplace(node, *this, node).first->second;
  }

 private:
  class RemoteAdmin final : public Admin {
   public:
    RemoteAdmin(const ClientImpl& client, std::string node)
        : client_(client), node_(std::move(node)) {}

    absl::Status AddMember(const std::string& name, Duration timeout) override {
      return ChangeMembers({MembersChange::kAddMember, name}, timeout);
    }
    absl::Status AddReadReplica(const std::string& name, Duration timeout) override {
      return ChangeMembers({MembersChange::kAddReadReplica, name}, timeout);
    }
    absl::Status RemoveMember(const std::string& name, Duration timeout) override {
      return ChangeMembers({MembersChange::kRemove, name}, timeout);
    }
    absl::Status ReplaceMember(const std::string& name, const std::string& newcomer,
                               Duration timeout) override {
      return ChangeMembers({MembersChange::kReplace, name, newcomer}, timeout);
    }
    absl::Status MoveMember(const std::string& name, const std::string& address,
                            Duration timeout) override {
      return ChangeMembers({MembersChange::kMove, name, {}, address}, timeout);
    }
    absl::Status FinishUpgrade(Duration timeout) override {
      return ChangeMembers({MembersChange::kFinishUpgrade}, timeout);
    }
    absl::Status Failover(const std::string& target, Duration timeout) override {
      return client_.Call({node_}, admin::FailoverRequest{target}, timeout).status();
    }
    absl::StatusOr<RecoveryReport> Recover(const RecoverOptions& options) override {
      return client_.Call({node_}, admin::RecoverRequest{options.dry_run, options.confirmed},
                          options.timeout);
    }
    absl::StatusOr<CheckReport> Check(const TaskOptions& options) override {
      if (options.cancel.stop_possible()) {
        return absl::InvalidArgumentError(
            "cancel is set, but a client cannot cancel a check; use timeout");
      }
      return client_.Call({node_}, admin::CheckRequest{}, options.timeout);
    }
    absl::Status Backup(const std::string& dir, const TaskOptions& options) override {
      if (options.cancel.stop_possible()) {
        return absl::InvalidArgumentError(
            "cancel is set, but a client cannot cancel a backup; use timeout");
      }
      return client_.Call({node_}, admin::BackupRequest{dir}, options.timeout).status();
    }
    absl::Status ConfigSet(const OptionTexts& options) override {
      return client_.Call({node_}, admin::SetOptionsRequest{options}, client_.timeout_).status();
    }
    absl::StatusOr<OptionTexts> ConfigGet() const override {
      return client_.Ask({node_}, admin::GetOptionsRequest{}, &admin::GetOptionsReply::options);
    }

   private:
    absl::Status ChangeMembers(const admin::ChangeMembersRequest& request, absl::Duration timeout) {
      return client_.Call({node_}, request, timeout).status();
    }

    const ClientImpl& client_;
    const std::string node_;
  };

  absl::Status ExecuteCommand(const Command& command, Outcome& outcome) override {
    if (guard_.refuses()) return guard_.Refusal();
    return TakeOutcome(parts_->Execute(command, AnyAge::Covers(this)), outcome);
  }
  std::optional<Freshness> PlainFreshness() const {
    return AnyAge::Covers(this) ? std::optional(Freshness::Local()) : std::nullopt;
  }
  template <typename Request>
  absl::StatusOr<typename Request::Reply> Call(const CallTarget& target, Request request,
                                               absl::Duration timeout) const {
    if (guard_.refuses()) return guard_.Refusal();
    if constexpr (requires { request.any_age; }) request.any_age = AnyAge::Covers(this);
    absl::StatusOr<admin::Reply> reply = parts_->Call(target, std::move(request), timeout);
    if (!reply.ok()) return reply.status();
    return std::get<typename Request::Reply>(*std::move(reply));
  }

  // Sends `request` with the client's default timeout, and returns the field `member` of the reply.
  template <typename Request, typename T, typename Reply>
  absl::StatusOr<T> Ask(const CallTarget& target, const Request& request, T Reply::*member) const {
    auto reply = Call(target, request, timeout_);
    if (!reply.ok()) return reply.status();
    return std::move((*reply).*member);
  }

  ClientParts* const parts_;  // Owned, but not freed in a forked child or during exit().
  const absl::Duration timeout_;
  const CallGuard guard_;
  RemoteAdmin master_admin_{*this, {}};
  Mutex mutex_;
  std::map<std::string, RemoteAdmin> admins_ ABSL_GUARDED_BY(mutex_);
  ExitHook exit_hook_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(const ClientOptions& options,
                                                        std::optional<Duration> wait) {
  return ConnectOn(/*runtime=*/nullptr, options, internal::Resolve(wait, options.default_timeout));
}

absl::StatusOr<std::unique_ptr<Client>> ConnectOn(std::shared_ptr<ClientRuntime> runtime,
                                                  const ClientOptions& options, Duration wait) {
  if (absl::Status s = options.Validate(); !s.ok()) return s;
  absl::StatusOr<replication::Security> security = SecurityOf(options);
  if (!security.ok()) return security.status();
  const auto on = ClientRuntime::OrNew(std::move(runtime), options.addresses);
  if (!on.ok()) return on.status();
  return ConnectOver(MakeGrpcClientNetwork(*on, *std::move(security), options.tls), options, wait);
}

absl::StatusOr<std::unique_ptr<Client>> ConnectOver(ClientNetwork network,
                                                    const ClientOptions& options,
                                                    absl::Duration wait) {
  if (absl::Status s = internal::CheckDuration("wait", wait); !s.ok()) return s;
  auto parts = std::make_unique<ClientParts>(options, std::move(network));
  absl::Status started = parts->Start();
  if (started.ok() && wait > absl::ZeroDuration())
    started = parts->poller().AwaitAnswer(SystemClock().Mono() + wait);
  if (!started.ok()) return started;
  return std::make_unique<ClientImpl>(std::move(parts), options);
}

}  // namespace vigil
